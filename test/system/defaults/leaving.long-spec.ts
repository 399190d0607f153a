/** Ends the access of former operators on installed hosts. The remedies come from the commands' output and from the manual. */
import { cpSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ADMIN_API, callTo } from '@app/admin-api';
import { openCluster } from '@app/cluster-admin';
import { freePortBlock } from '@app/local-cluster';
import { readKey } from '../../../libs/data-tools/backup/format/backup-key.js';
import { readerOf } from '../../../libs/data-tools/backup/storage/storage-at.js';
import { S3Server } from '../../../libs/data-tools/backup/testing/s3-server.js';
import { LOOPBACK, urlOf } from '../../support/hosts/launcher.js';
import { LoopbackHosts, POLL, programOf, type Started, untilReady } from '../../support/hosts/loopback-hosts.js';
import { type InstalledPackage, installPackage, packageIn } from '../../support/installed-package.js';
import { patientFetch } from '../../support/patient-requests.js';
import { strictly } from '../../support/strict-requests.js';

interface Result {
  readonly code: number | null;
  readonly output: string;
}

let installed: InstalledPackage;
let s3: S3Server;
let hosts: LoopbackHosts;
/** By the name of the data directory. */
const running = new Map<string, Started>();

const inHosts = (...names: string[]): string => path.join(hosts.directory, ...names);
const packaged = (file: string): string => readFileSync(path.join(packageIn(installed), file), 'utf8');

function start(script: string): Started {
  const command = `"${process.execPath}" "${programOf('cli', packageIn(installed))}"`;
  return hosts.start({}, 'sh', '-ec', `triptych() { ${command} "$@"; }\n${script}`);
}

async function shell(script: string): Promise<Result> {
  const { ended, output } = start(script);
  return { code: await ended, output: output() };
}

async function succeed(script: string): Promise<string> {
  const { code, output } = await shell(script);
  expect(code, `${script}\n${output}`).toBe(0);
  return output;
}

/** Returns the command that begins with these words, and has a line of its own. */
function commandIn(output: string, words: string): string {
  const command = new RegExp(`^ +(triptych ${words}.*)$`, 'm').exec(output)?.[1];
  expect(command, `triptych ${words} in:\n${output}`).toBeDefined();
  return command!;
}

const addOperator = async (name: string): Promise<string> =>
  succeed(`triptych context add ${name} ${await hosts.operate(`invite --operator ${name}`)}`);

async function tokenSecrets(): Promise<readonly string[]> {
  const cluster = await openCluster({ data: inHosts('a') }, {});
  return (await cluster.call(callTo(ADMIN_API.tokenSecrets, { timeoutMs: 10_000 }))).secrets;
}

async function untilBackedUp(): Promise<void> {
  const sinceMs = Date.now();
  const coveredMs = async (): Promise<number> =>
    (JSON.parse(await hosts.operate('backup schedule --json')) as { lastRun?: { coveredMs?: number } }).lastRun?.coveredMs ?? 0;
  await expect.poll(coveredMs, { ...POLL, interval: 1_000 }).toBeGreaterThan(sinceMs);
}

/** Resolves to the status with which a replica responds, or to its output if it does not start. */
async function asReplica(credential: string, cluster = hosts): Promise<number | string> {
  const port = cluster.portOf(7);
  const variables = { TRIPTYCH_CREDENTIAL: credential, TRIPTYCH_ZONE: 'a', TRIPTYCH_PORT_HTTP: `${port}` };
  const replica = cluster.start(variables, process.execPath, programOf('gateway', packageIn(installed)));
  const isReady = (): Promise<boolean> =>
    fetch(`${urlOf(port)}/health/ready`).then(
      ({ ok }) => ok,
      () => false,
    );
  await expect.poll(async () => replica.child.exitCode !== null || (await isReady()), POLL).toBe(true);
  const result = replica.child.exitCode === null && (await patientFetch(`${urlOf(port)}/v1/users/kim/favorites`)).status;
  replica.child.kill('SIGINT');
  await replica.ended;
  return result || replica.output();
}

/** Fails if a request to the first host fails during `work`. */
async function underLoad(work: () => Promise<void>): Promise<void> {
  const done = new AbortController();
  const load = async (): Promise<void> => {
    for (let count = 0; !done.signal.aborted; count++, await delay(100)) {
      const url = `${urlOf(hosts.portOf(0))}/v1/users/user-${count}/favorites/alien`;
      expect((await strictly(() => fetch(url, { method: 'PUT' }))).status).toBeLessThan(300);
    }
  };
  await Promise.all([load(), work().finally(() => done.abort())]);
}

async function whileStopped(work: (data: string) => unknown): Promise<void> {
  for (const { child } of running.values()) child.kill('SIGTERM');
  await Promise.all([...running.values()].map(({ ended }) => ended));
  for (const data of running.keys()) await work(data);
  for (const data of running.keys()) running.set(data, hosts.serve(data));
  await expect.poll(() => shell('triptych users export kim --data a'), { ...POLL, interval: 1_000 }).toMatchObject({ code: 0 });
}

beforeAll(async () => {
  [installed, s3] = await Promise.all([installPackage(), S3Server.start()]);
  for (const [name, value] of Object.entries(s3.environment)) vi.stubEnv(name, value);
  hosts = new LoopbackHosts(packageIn(installed));
  for (const [at, host] of (await hosts.create()).entries()) running.set('abc'[at]!, host);
  await patientFetch(`${urlOf(hosts.portOf(0))}/v1/users/kim/favorites/brazil`, { method: 'PUT' });
  await addOperator('bob');
}, 600_000);

afterAll(async () => {
  await hosts?.remove();
  await s3?.stop();
  installed?.remove();
  vi.unstubAllEnvs();
}, 120_000);

it('the runbook of an expiring certificate renews the certificates of hosts', async () => {
  const certificate = (): string => readFileSync(inHosts('b/cluster/gateway/tls/tls.crt'), 'utf8');
  const before = certificate();
  const [, command] = /alert: TriptychCertificate\b.*?description:.*?"(triptych .*?)"/s.exec(packaged('monitoring/alerts.yml'))!;
  await succeed(`export TRIPTYCH_DATA=a; ${command}`);
  expect(certificate()).not.toBe(before);
  expect(await shell('triptych certificates')).toEqual({ code: 2, output: expect.stringContaining(command!) });
});

it('a revocation names the secrets that remain, and each remedy ends that access without a failed request', async () => {
  await addOperator('ann');
  const credential = /^triptych-application\S+/m.exec(
    await succeed('triptych invite --application shop --write favorites --context ann'),
  )![0];
  const adminToken = readFileSync(inHosts('a/admin.token'), 'utf8').trim();
  const withAdminToken = async (): Promise<number> =>
    (await fetch(`${urlOf(hosts.portOf(0) + 2)}/admin/token-secrets`, { headers: { authorization: `Bearer ${adminToken}` } }))
      .status;
  cpSync(inHosts('c/cluster'), inHosts('copy/cluster'), { recursive: true });
  const withCopy = (): Promise<Result> => shell('triptych users export kim --data copy');

  await underLoad(async () => {
    const revoked = await succeed('triptych operators revoke ann --context bob');
    const rotated = await succeed('triptych rotate all --context bob');
    expect([await asReplica(credential), await withAdminToken(), (await withCopy()).code]).toEqual([200, 200, 0]);
    for (const output of [revoked, rotated])
      for (const secret of [credential.split('.')[2]!, 'created by ann', 'members replace c1', 'admin token'])
        expect.soft(output).toContain(secret);

    const renewed = await succeed(commandIn(revoked, 'invite --application shop --write'));
    await succeed(commandIn(revoked, 'invite --application shop --revoke'));
    expect(await asReplica(/^triptych-application\S+/m.exec(renewed)![0])).toBe(200);
    expect(await asReplica(credential)).toContain('revoked');

    await succeed(commandIn(revoked, 'rotate credential').replace('DIR', 'a'));
    expect(await withAdminToken()).toBe(401);

    const replacing = start(commandIn(revoked, 'members replace c1'));
    await expect.poll(replacing.output, POLL).toContain('triptych serve');
    const join = commandIn(replacing.output(), 'join').replace(' ZONE', ' c').replace(' HOST', ` ${LOOPBACK}`);
    await succeed(`${join.replace(' DIR', ' d')} --port ${hosts.portOf(3)}`);
    running.set('d', hosts.serve('d')).delete('c');
    expect(await replacing.ended, replacing.output()).toBe(0);
    expect(await withCopy()).toEqual({ code: 1, output: expect.stringContaining('revoked') });

    const remaining = await succeed('triptych operators revoke ann --context bob');
    expect(remaining).toContain('members replace b1');
    expect(remaining).not.toMatch(/replace c\d|shop/);
  });
  expect(await succeed('triptych rotate token-secret --retire --context bob')).toContain('members replace b1');
  expect(await succeed('triptych rotate token-secret --retire --context bob')).not.toContain('ann');
});

it.for([
  ['a directory', 'dan', (): string => inHosts('backup')],
  ['a bucket', 'bea', (): string => 's3://films/backup'],
] as const)('the backup key of a former operator does not yield the new token secret from %s', async ([, name, locationOf]) => {
  const [old, next, oldKey] = [`${locationOf()}-1`, `${locationOf()}-2`, inHosts(`${name}.key`)];
  const secretsIn = async (location: string, keyFile: string): Promise<string[]> => {
    const stored = (await readerOf(location).read('cluster.secret'))!;
    return String(Buffer.from((await readKey(keyFile)).decryptWhole('cluster.secret', stored))).match(/\S+/g)!;
  };
  await addOperator(name);
  await succeed(`triptych backup schedule --to ${old} --every 5s --keep 30d --key-file ${oldKey} --context ${name}`);
  const [known, keyText] = [await tokenSecrets(), readFileSync(oldKey, 'utf8')];

  const revoked = await succeed(`triptych operators revoke ${name} --context bob`);
  const early = await shell('triptych rotate token-secret --context bob');
  await untilBackedUp();
  expect(await secretsIn(old, oldKey)).toEqual(known);
  expect(early.code).toBe(1);
  expect(revoked.includes("bucket's credentials")).toBe(old.startsWith('s3:'));

  const schedule = (to: string, keyFile: string): string =>
    commandIn(early.output, 'backup schedule').replace('NEW_LOCATION', to).replace('NEW_KEY_FILE', keyFile);
  expect(await shell(schedule(old, 'unused.key'))).toMatchObject({ code: 1 });
  const moved = await succeed(schedule(next, `${name}-2.key`));
  const [, date] = /needs its old key.* delete the old one after (\S+)\.$/m.exec(moved)!;
  expect((Date.parse(date!) - Date.now()) / 86_400_000).toBeCloseTo(30);
  await succeed('triptych rotate token-secret --context bob');
  await untilBackedUp();
  expect(await secretsIn(next, inHosts(`${name}-2.key`))).toEqual([expect.any(String), ...known]);
  expect([await secretsIn(old, oldKey), readFileSync(oldKey, 'utf8')]).toEqual([known, keyText]);
  expect(await succeed(`triptych export favorites --from ${old} --key-file ${oldKey} --context bob`)).toContain('brazil');
});

it('a revocation and a rotation name the linked regions', async () => {
  const port = await freePortBlock(LOOPBACK, 200);
  const flags = `--regions 2 --zones 1 --nodes-per-zone 1 --port ${port} --data local`.split(' ');
  const local = hosts.start({}, process.execPath, programOf('cli', packageIn(installed)), 'start', ...flags);
  try {
    for (const one of [port, port + 100]) await untilReady(one, local);
    await succeed('triptych context add lee "$(triptych invite --operator lee --data local)"');
    expect(await succeed('triptych operators revoke lee --data local')).toMatch(/region-2.*\n +triptych operators revoke lee/);
    expect(await succeed('triptych rotate token-secret --data local')).toMatch(/Repeat .* region-2/);
  } finally {
    local.child.kill('SIGTERM');
    await local.ended;
  }
});

it('a restore into a new cluster prints the commands that give the applications their rights again', async () => {
  const rightsIn = async (cluster: LoopbackHosts): Promise<Set<string>> =>
    new Set(
      (await cluster.operate('status'))
        .match(/^application \S+ credential .*/gm)
        ?.map((line) => line.replace(/credential .* replicas?,/, '')),
    );
  await hosts.operate('invite --application mail --read favorites,ratings --write letters --privacy');
  const rights = await rightsIn(hosts);
  expect(rights.size).toBe(2);
  await hosts.operate('backup schedule --to scheduled --every 1h --keep 30d');
  await expect.poll(() => hosts.operate('backup schedule'), POLL).toContain('The backup is complete');
  await succeed('triptych backup --to manual --context bob');
  expect(readFileSync(inHosts('manual/moment-000001.json'), 'utf8')).toContain('letters');

  const fresh = new LoopbackHosts(packageIn(installed));
  try {
    await fresh.create();
    const output = await succeed(`triptych restore --from scheduled --yes --data ${fresh.directory}/a`);
    await succeed(commandIn(output, 'invite --application mail'));
    const created = await succeed(commandIn(output, 'invite --application shop'));
    expect(await rightsIn(fresh)).toEqual(rights);
    expect(await asReplica(/^triptych-application\S+/m.exec(created)![0], fresh)).toBe(200);
  } finally {
    await fresh.remove();
  }
});

it("a revoked operator has no access after the manual's restore of a cold copy", async () => {
  const section = /^## Restore from a cold copy$(.*?)^## /ms.exec(packaged('docs/operate/restore.md'))![1]!;
  const scripts = [...section.matchAll(/```sh\n(.*?)```/gs)].map(([, script]) => script!);
  const scriptFor = (data: string, words: string): string =>
    (scripts.find((script) => script.includes(words)) ?? '')
      .replaceAll('/var/lib/triptych', data)
      .replaceAll('COPY', `${data}.cold`);
  const asEve = (): Promise<Result> => shell('triptych users export kim --context eve');
  const denied = { code: 1, output: expect.stringContaining('revoked') };
  await hosts.operate('backup schedule --off');
  await addOperator('eve');
  await whileStopped((data) => succeed(`cp -a ${data} ${data}.cold`));
  const [leaked] = await tokenSecrets();
  for (const command of ['operators revoke eve', 'rotate token-secret', 'rotate token-secret --retire'])
    await hosts.operate(command);

  await whileStopped((data) => succeed(scriptFor(data, 'COPY/store') || `rm -r ${data}; cp -a ${data}.cold ${data}`));
  expect(await asEve()).toEqual(denied);
  expect(await tokenSecrets()).not.toContain(leaked);

  await whileStopped((data) => succeed(`rm -r ${data}; cp -a ${data}.cold ${data}`));
  expect(await asEve()).toMatchObject({ code: 0 });
  const revoked = await succeed(scriptFor('a', 'operators revoke'));
  expect(await asEve()).toEqual(denied);
  for (const words of ['rotate all', 'rotate token-secret --retire']) await succeed(commandIn(revoked, words));
  expect(await tokenSecrets()).not.toContain(leaked);
});
