/**
 * `triptych backup` while devices write, the loss of everything, and `triptych restore` for each store node: with TLS, encrypted, and without a
 * supervisor of ours.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { certificateDirectory, makeCertificates } from '@app/certificates';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { freePortBlock } from '../../../libs/local-cluster/src/plan/free-ports.js';
import { eventually } from '../../support/local-cluster.js';
import { patientFetch, untilServed } from '../../support/patient-requests.js';
import { OwnCluster, runMachinesProgram, type Variables } from '../../support/own-cluster.js';
import { strictly } from '../../support/strict-requests.js';

const CLUSTER_IDS = ['before', 'after'] as const;
let clusters: readonly [OwnCluster, OwnCluster];
beforeAll(async () => {
  const create = async (clusterId: string): Promise<OwnCluster> => {
    const cluster: OwnCluster = await OwnCluster.create({ clusterId, more: ({ role, name }) => tlsOf(cluster, role, name) });
    const processes = cluster.members.flatMap(({ node }) => [
      { role: 'store', name: node },
      { role: 'gateway', name: `gateway-${node}` },
    ]);
    makeCertificates({
      directory: cluster.in('certificates'),
      clusterId,
      processes: [...processes, { role: 'backup', name: 'backup' }],
      nowMs: Date.now(),
    });
    return cluster;
  };
  clusters = await Promise.all([create(CLUSTER_IDS[0]), create(CLUSTER_IDS[1])]);
});
afterAll(async () => {
  for (const cluster of clusters) await cluster.end();
});

const tlsOf = (cluster: OwnCluster, role: string, name: string): Variables => ({
  TRIPTYCH_TLS: 'required',
  TRIPTYCH_TLS_DIR: certificateDirectory(cluster.in('certificates'), { role, name }),
});

it('a cluster in production is backed up while it serves, and restored node by node', async () => {
  const [before, after] = clusters;
  const backup = after.in('backup');
  const key = path.join(after.directory, 'films.key');
  const put = async (cluster: OwnCluster, film: string, send = strictly, headers = {}): Promise<string> => {
    const response = await send(() => fetch(`${cluster.gateway(0)}/v1/users/ann/favorites/${film}`, { method: 'PUT', headers }));
    expect(response.status).toBe(200);
    return response.headers.get('session-token')!;
  };
  const [command, settings] = [
    ['backup', '--to', backup, '--key-file', key],
    { ...before.shared, ...tlsOf(before, 'backup', 'backup') },
  ];

  await before.start();
  const films: string[] = [];
  let token = '';
  const write = async (send = strictly): Promise<void> => {
    films.push(`film-${films.length}`);
    token = await put(before, films.at(-1)!, send);
  };
  await write(untilServed);
  // Requests continue while a continuous backup runs.
  const port = String(await freePortBlock('127.0.0.1', 1));
  const continuous = runMachinesProgram([...command, '--every', '5s', '--keep', 'forever'], {
    ...settings,
    TRIPTYCH_PORT_METRICS: port,
  });
  const covered = async (): Promise<boolean> =>
    /covered_timestamp_seconds\{.*\} [1-9]/.test(
      await fetch(`http://127.0.0.1:${port}/metrics`).then(
        (answer) => answer.text(),
        () => '',
      ),
    );
  // A backup runs at the lowest priority, so it can take minutes on a busy machine. The list must still fit on one page.
  const writeUntilCovered = async (): Promise<boolean> => {
    if (films.length < 400) await write();
    return covered();
  };
  await eventually(writeUntilCovered, 600_000, 'the backup covers a write');
  continuous.child.kill('SIGTERM');
  expect(await continuous).toMatchObject({ stdout: expect.stringContaining('the cluster can be restored to 2') as unknown });
  await write();
  await runMachinesProgram(command, settings);
  await before.stop();
  rmSync(before.in('data'), { recursive: true });

  rmSync(after.in('secret'));
  for (const { node } of after.members) {
    const { stdout } = await runMachinesProgram(['restore', '--from', backup, '--key-file', key], after.storeVariables(node));
    expect(stdout).toContain(`${node} is restored. Start the store nodes once all of them are restored.`);
    expect(readdirSync(after.in('data', node))).not.toContain('restoring');
  }
  await after.start();
  for (const index of [0, 1, 2]) expect(await after.films(index)).toEqual(films);
  // Devices continue with the tokens that they have.
  await put(after, 'new', untilServed, { 'session-token': token });
  expect(await after.films(2)).toEqual([...films, 'new']);
  // The gateways are ready before the last node has compared its rows.
  for (const index of [0, 1, 2])
    await expect
      .poll(() => after.state(index), { timeout: 60_000 })
      .toMatchObject({ store: { damagedRows: 0, slotSync: { waitingSlots: 0 } } });
});

describe('while a node that has begun to join hangs', () => {
  let cluster: OwnCluster;
  let joiner: ReturnType<typeof spawn> | undefined;
  let metricsPort: number;
  let backup: string;
  const admin = async (node: string, route: string, body?: object): Promise<{ phase?: string }> => {
    const headers = {
      authorization: `Bearer ${readFileSync(cluster.in('admin.token'), 'utf8')}`,
      'content-type': 'application/json',
    };
    const url = `http://127.0.0.1:${cluster.storeVariables(node)['TRIPTYCH_PORT_ADMIN']}/admin/${route}`;
    const response = await fetch(url, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) });
    expect(response.status).toBe(200);
    return (await response.json()) as { phase?: string };
  };
  // While the new node hangs, a write needs both other zones, and fails if either stalls. A device would retry too.
  const change = async (method: 'PUT' | 'DELETE', film: string): Promise<void> =>
    expect((await patientFetch(`${cluster.gateway(0)}/v1/users/ann/favorites/${film}`, { method })).status).toBeLessThan(300);

  beforeAll(async () => {
    metricsPort = await freePortBlock('127.0.0.1', 1);
    cluster = await OwnCluster.create({
      more: ({ name }): Variables => (name === 'a1' ? { TRIPTYCH_PORT_METRICS: String(metricsPort) } : {}),
    });
    backup = cluster.in('backup');
    await cluster.start();
    await change('PUT', 'alien');
    const port = await freePortBlock('127.0.0.1', 2);
    const own = {
      TRIPTYCH_NODE_ID: 'c2',
      TRIPTYCH_PORT_WIRE: String(port),
      TRIPTYCH_PORT_ADMIN: String(port + 1),
      TRIPTYCH_DATA_DIR: cluster.in('data', 'c2'),
    };
    joiner = spawn(process.execPath, ['dist/apps/favorites-service/main.js'], {
      env: { ...cluster.storeVariables('c1'), ...own },
      stdio: 'ignore',
    });
    await eventually(
      () =>
        fetch(`http://127.0.0.1:${port + 1}/`).then(
          () => true,
          () => false,
        ),
      60_000,
      'the new node listens',
    );
    await admin('a1', 'members', { by: 'test', change: { kind: 'join', member: { ...cluster.members[2], node: 'c2', port } } });
    joiner.kill('SIGSTOP');
  });
  afterAll(async () => {
    if (joiner?.kill('SIGKILL')) await once(joiner, 'exit');
    await cluster.end();
  });

  it('backups continue and can be restored from, and store nodes export the time of the last one', async () => {
    await change('PUT', 'brazil');
    const { stdout } = await runMachinesProgram(['backup', '--to', backup], cluster.shared);
    expect(await admin('a1', 'members')).toMatchObject({ phase: 'joint' });
    const [, time = ''] = /can be restored to (\S+)/.exec(stdout) ?? [];
    const metrics = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
    expect(metrics).toContain(`\ntriptych_last_backup_timestamp_seconds ${Date.parse(time) / 1_000}\n`);
    await change('DELETE', 'alien');
    await change('DELETE', 'brazil');
    await runMachinesProgram(
      ['restore', '--from', backup, '--user', 'ann', '--at', time.replace('T', ' ').replace('Z', '+00')],
      cluster.shared,
    );
    expect(await cluster.films(1)).toEqual(['alien', 'brazil']);
  });

  it('a signal ends a backup and a restore that wait, with an error and without scratch files', async () => {
    const temporary = cluster.in('tmp');
    mkdirSync(temporary);
    const stopped = async (
      running: ReturnType<typeof runMachinesProgram>,
      signal: NodeJS.Signals,
      isWaiting: () => boolean,
    ): Promise<unknown> => {
      const ended = running.then(
        () => 'exit code 0',
        (error: unknown) => error,
      );
      await eventually(isWaiting, 30_000, 'the command is in the middle of its work');
      running.child.kill(signal);
      const sentMs = performance.now();
      await ended;
      expect(performance.now() - sentMs).toBeLessThan(5_000);
      return ended;
    };
    // At this rate, each segment after the first takes seconds. These runs close several.
    for (let run = 0; run < 3; run++) await runMachinesProgram(['backup', '--to', backup], cluster.shared);
    const to = cluster.in('stopped');
    mkdirSync(to);
    const filesIn = (): string[] =>
      readdirSync(to, { recursive: true, encoding: 'utf8' }).filter((name) => /\.part$|^moment/.test(name));
    const slow = runMachinesProgram(['backup', '--to', to, '--mb-per-second', '0.1'], cluster.shared);
    const isCopying = (): boolean => filesIn().length > 0;
    expect(await stopped(slow, 'SIGTERM', isCopying)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('stopped by SIGTERM') as unknown,
    });
    expect(filesIn()).toEqual([]);

    // This proxy lets the restore read the erasure records, but drops new connections once the restore has temporary files.
    const [host, port] = cluster.shared['TRIPTYCH_SEEDS']!.split(',')[0]!.split(':');
    const seed = createServer((socket) => {
      if (readdirSync(temporary).length > 0) socket.destroy();
      else pipeline(socket, connect(Number(port), host), socket, () => {});
    });
    await once(seed.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void seed.close());
    const hanging = { ...cluster.shared, TRIPTYCH_SEEDS: `127.0.0.1:${(seed.address() as AddressInfo).port}`, TMPDIR: temporary };
    const restore = runMachinesProgram(['restore', '--from', backup, '--table', 'favorites'], hanging);
    const hasScratch = (): boolean =>
      readdirSync(temporary).some((name) => readdirSync(path.join(temporary, name)).includes('rows'));
    expect(await stopped(restore, 'SIGINT', hasScratch)).toMatchObject({
      signal: 'SIGINT',
      stderr: expect.stringContaining('stopped by SIGINT') as unknown,
    });
    expect(readdirSync(temporary)).toEqual([]);
  });

  it('an export whose output cannot be written fails', async () => {
    const words = ['dist/apps/cli/main.js', 'export', 'favorites', '--from', backup];
    const child = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'ignore'] });
    child.stdout.destroy();
    expect(await once(child, 'exit')).toEqual([1, null]);
  });
});
