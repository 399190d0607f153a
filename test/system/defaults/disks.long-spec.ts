/** Installed hosts that start without their volumes or beside a stale copy, are replaced, or name a zone wrongly. */
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { freePortBlock } from '@app/local-cluster';
import { lacks } from '../../support/capability.js';
import { LOOPBACK, urlOf } from '../../support/hosts/launcher.js';
import { LoopbackHosts, POLL, programOf, type Started, untilReady, ZONES } from '../../support/hosts/loopback-hosts.js';
import { type InstalledPackage, installPackage, packageIn } from '../../support/installed-package.js';
import { patientFetch } from '../../support/patient-requests.js';
import { NO_PROMETHEUS, promtool } from '../../support/prometheus.js';

let installed: InstalledPackage;
let hosts: LoopbackHosts;
const running = new Map<string, Started>();

const inside = (...names: string[]): string => path.join(hosts.directory, ...names);
const start = (command: string, variables: NodeJS.ProcessEnv = {}): Started =>
  hosts.start(variables, process.execPath, programOf('cli', packageIn(installed)), ...command.split(' '));

async function run(command: string, variables?: NodeJS.ProcessEnv): Promise<{ code: number | null; output: string }> {
  const { ended, output } = start(command, variables);
  return { code: await ended, output: output() };
}

async function stop({ child, ended }: Started): Promise<void> {
  child.kill('SIGTERM');
  await ended;
}

/** Stops the hosts, changes the path of each one's `store/`, and starts them again. */
async function restart(change: (store: string) => void, names: readonly string[] = ZONES): Promise<void> {
  await Promise.all(names.map((name) => stop(running.get(name)!)));
  for (const name of names) change(inside(name, 'store'));
  for (const name of names) running.set(name, hosts.serve(name));
}

function erase(store: string): void {
  rmSync(store, { recursive: true, force: true });
  mkdirSync(store);
}

const listOf = (user: string): string => `${urlOf(hosts.portOf(0))}/v1/users/${user}/favorites`;
const add = async (user: string, film: string): Promise<void> =>
  expect((await patientFetch(`${listOf(user)}/${film}`, { method: 'PUT' })).ok).toBe(true);

async function favorites(user: string): Promise<string[]> {
  const page = (await (await patientFetch(listOf(user))).json()) as { items: { filmId: string }[] };
  return page.items.map(({ filmId }) => filmId);
}

/** Returns the output of `status` once it has named all three nodes, or has found nothing wrong. */
async function untilLossReported(flags = ' --data a', variables?: NodeJS.ProcessEnv): Promise<string> {
  let status = { code: null as number | null, output: '' };
  const isSettled = async (): Promise<boolean> => {
    status = await run(`status${flags}`, variables);
    return status.code === 0 || ZONES.every((zone) => status.output.includes(`${zone}1 finds only empty stores`));
  };
  await expect.poll(isSettled, POLL).toBe(true);
  expect(status.code, status.output).toBe(1);
  return status.output;
}

beforeAll(async () => {
  installed = await installPackage();
  hosts = new LoopbackHosts(packageIn(installed));
  (await hosts.create()).forEach((host, index) => running.set(ZONES[index]!, host));
}, 600_000);

afterAll(async () => {
  await hosts?.remove();
  installed?.remove();
}, 120_000);

describe('hosts that all start with an empty store', () => {
  it('serve no list and take no backup, also after a restart, and lose nothing once their volumes return', async () => {
    await add('ann', 'heat');
    await hosts.operate('backup --to backup');
    await restart((store) => (renameSync(store, `${store}.volume`), mkdirSync(store)));
    expect(await untilLossReported()).toMatch(/mount the volumes.*triptych restore --from BACKUP.*triptych restore --cancel/);
    await restart(() => {});
    await untilLossReported();
    const responses = await Promise.all([fetch(listOf('ann')), fetch(`${listOf('ann')}/alien`, { method: 'PUT' })]);
    expect(responses.map(({ status }) => status)).toEqual([503, 503]);
    expect(await run('backup --to backup --data a')).toEqual({
      code: 1,
      output: expect.stringContaining('would lack acknowledged writes'),
    });

    await restart((store) => (rmSync(store, { recursive: true }), renameSync(`${store}.volume`, store)));
    expect(await hosts.operate('status --wait 2m')).not.toContain('lost their data');
    expect(await favorites('ann')).toEqual(['heat']);
  });

  it('can be restored from the latest backup', async () => {
    await restart(erase);
    await untilLossReported();
    expect(await hosts.operate('restore --from backup --yes')).toContain('The cluster serves requests');
    expect(await favorites('ann')).toEqual(['heat']);
  });
});

it('a host that finds a stale copy in its place is not told to delete its directory', async () => {
  await restart(
    () => cpSync(inside('b'), inside('stale'), { recursive: true, filter: (from) => !from.endsWith('sockets') }),
    ['b'],
  );
  await add('bob', 'alien');
  await stop(running.get('b')!);
  const stale = hosts.start(
    { TRIPTYCH_PORT: `${hosts.portOf(3)}` },
    process.execPath,
    programOf('server', packageIn(installed)),
    '--data',
    'stale',
  );
  try {
    await untilReady(hosts.portOf(3), stale);
    const original = hosts.serve('b');
    expect(await original.ended).toBe(2);
    const status = await run('status --data a');
    for (const output of [original.output(), status.output]) {
      expect(output).not.toMatch(/delete it/i);
      expect(output).toContain('Either directory may be the newer one, so keep both');
    }
  } finally {
    await stop(stale);
    running.set('b', hosts.serve('b'));
  }
  await hosts.operate('status --wait 2m');
  expect(await favorites('bob')).toEqual(['alien']);
});

it.skipIf(lacks('prometheus', NO_PROMETHEUS))(
  'a replaced host raises a ticket, and no page, while Prometheus scrapes it',
  async () => {
    const rules = path.join(packageIn(installed), 'monitoring/alerts.yml');
    const names = new Set(readFileSync(rules, 'utf8').match(/\btriptych_\w+/g));
    const targets = ZONES.flatMap((_, block) => [4, 5].map((offset) => hosts.portOf(block) + offset));
    /** Returns the samples that the rules use, as Prometheus would label them. */
    async function scrape(): Promise<Map<string, string>> {
      const samples = new Map<string, string>();
      for (const port of targets) {
        const text = await fetch(`${urlOf(port)}/metrics`).then(
          (response) => response.text(),
          () => null,
        );
        const target = `job="triptych",instance="${port}"`;
        samples.set(`up{${target}}`, text === null ? '0' : '1');
        for (const [, name, labels = '', value] of (text ?? '').matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm))
          if (names.has(name!)) samples.set(`${name}{${target},${labels}}`, value!);
      }
      return samples;
    }

    const before = await scrape();
    const replace = start('members replace c1 --yes --data a');
    await expect.poll(replace.output, POLL).toMatch(/triptych join \S+/);
    const join = /triptych (join \S+)/.exec(replace.output())![1]!;
    expect(await run(`${join} --zone c --advertise ${LOOPBACK} --port ${hosts.portOf(4)} --data d`)).toMatchObject({ code: 0 });
    running.set('d', hosts.serve('d'));
    expect(await replace.ended, replace.output()).toBe(0);
    await running.get('c')!.ended;
    await hosts.operate('status --wait 2m');

    const alertsAfter = (after: Map<string, string>): string => {
      const series = [...new Set([...before.keys(), ...after.keys()])].map((name) => ({
        series: name,
        values: `${before.has(name) ? `${before.get(name)}x4` : '_x5'} ${after.has(name) ? `${after.get(name)}x60` : 'stale'}`,
      }));
      const firing = (selector: string, count: number) => ({
        expr: `count(ALERTS{alertstate="firing",${selector}}) or vector(0)`,
        eval_time: '1h',
        exp_samples: [{ labels: '{}', value: count }],
      });
      const checks = [firing('alertname="FavoritesAtRisk"', 0), firing('alertname="TriptychRemovedTarget"', 2)];
      const test = { rule_files: [rules], tests: [{ interval: '1m', input_series: series, promql_expr_test: checks }] };
      writeFileSync(inside('alerts.test.json'), JSON.stringify(test));
      return promtool(['test', 'rules', inside('alerts.test.json')]).said;
    };
    await expect.poll(async () => alertsAfter(await scrape()), { ...POLL, timeout: 30_000 }).toContain('SUCCESS');
  },
);

describe('store nodes that are configured by variables', () => {
  const nodes = new Map<string, Started>();
  let firstPort: number;
  const operator = () => ({ TRIPTYCH_CLUSTER_DIR: inside('a1', 'cluster') });

  function startNode(node: string, zone: string, index: number): void {
    const members = ZONES.map((name, at) => ({
      node: `${name}1`,
      zone: name,
      region: 'eu',
      host: LOOPBACK,
      port: firstPort + 2 * at,
      weight: 1,
    }));
    const variables = {
      TRIPTYCH_CLUSTER_ID: 'shop',
      TRIPTYCH_REGION: 'eu',
      TRIPTYCH_SURVIVE: 'zone',
      TRIPTYCH_MEMBERS: JSON.stringify(members),
      TRIPTYCH_SEEDS: members.map(({ port }) => `${LOOPBACK}:${port}`).join(','),
      TRIPTYCH_ADMIN_SEEDS: members.map(({ port }) => `${LOOPBACK}:${port + 1}`).join(','),
      TRIPTYCH_ADMIN_TOKEN_FILE: inside('admin.token'),
      TRIPTYCH_NODE_ID: node,
      TRIPTYCH_ZONE: zone,
      TRIPTYCH_ADVERTISE: LOOPBACK,
      TRIPTYCH_PORT_WIRE: `${firstPort + 2 * index}`,
      TRIPTYCH_PORT_ADMIN: `${firstPort + 2 * index + 1}`,
      TRIPTYCH_DATA_DIR: inside(node, 'data'),
      TRIPTYCH_CLUSTER_DIR: inside(node, 'cluster'),
    };
    nodes.set(node, hosts.start(variables, process.execPath, programOf('favorites-service', packageIn(installed))));
  }
  const startMembers = (): void => ZONES.forEach((zone, index) => startNode(`${zone}1`, zone, index));
  const untilHealthy = () => vi.waitFor(async () => expect(await run('status', operator())).toMatchObject({ code: 0 }), POLL);

  beforeAll(async () => {
    await Promise.all([...running.values()].map(stop));
    firstPort = await freePortBlock(LOOPBACK, 10);
    writeFileSync(inside('admin.token'), randomBytes(32).toString('hex'), { mode: 0o600 });
    startMembers();
    await untilHealthy();
  });

  it('wait for their lost disks too, until an operator accepts the loss', async () => {
    await Promise.all([...nodes.values()].map(stop));
    for (const node of nodes.keys()) erase(inside(node, 'data'));
    startMembers();
    await untilLossReported('', operator());
    expect(await run('restore --cancel --yes', operator())).toMatchObject({ code: 0 });
    await untilHealthy();
  });

  it('need a flag to join a zone that the cluster does not have', async () => {
    startNode('a2', 'zone-a', 3);
    const output = expect.stringMatching(/no zone zone-a, only a, b, c\. Did you mean TRIPTYCH_ZONE=a\?.*--new-zone/);
    expect(await run('members add a2', operator())).toEqual({ code: 1, output });
    await stop(nodes.get('a2')!);
    startNode('a2', 'a', 3);
    await expect.poll(async () => (await run('status', operator())).output, POLL).toMatch(/^a2 +store +a /m);
    expect(await run('members add a2', operator())).toMatchObject({ code: 0 });

    startNode('d1', 'd', 4);
    expect(await run('members add d1 --new-zone', operator())).toMatchObject({ code: 0 });
  });
});
