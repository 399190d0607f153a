/** The service as a process: how it starts, fails to start, and stops. */
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { certificateDirectory, makeCertificates } from '@app/certificates';
import { PATTERNS } from '@app/contracts';
import { DRAIN_GRACE_MS } from '@app/store/server';
import { systemClock } from '@app/time';
import { tlsNetwork } from '@app/wire';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { runService, type RunningService } from './testing/built-service.js';
import { HOST, ROW, storeClient } from './testing/store-client.js';

vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });

const TOKEN = 'a-token-of-at-least-thirty-two-characters';

let directory: string;
let tokenFile: string;
const runs: RunningService[] = [];
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'favorites-service-'));
  tokenFile = path.join(directory, 'admin.token');
  writeFileSync(tokenFile, `${TOKEN}\n`, { mode: 0o600 });
});
afterEach(async () => {
  for (const { child, ended } of runs.splice(0)) {
    child.kill('SIGKILL');
    await ended;
  }
  rmSync(directory, { recursive: true });
});

const dataOf = () => path.join(directory, 'data');

/** A port that was free a moment ago. */
async function freePort(): Promise<number> {
  const server = createServer().listen(0, HOST);
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}

async function run(over: NodeJS.ProcessEnv = {}, output?: number, limit?: string): Promise<RunningService & { port: number }> {
  const [port, adminPort] = [await freePort(), await freePort()];
  const member = { node: 'a1', zone: 'zone-a', region: 'local', host: HOST, port, weight: 1 };
  const started = runService(
    {
      TRIPTYCH_NODE_ID: 'a1',
      TRIPTYCH_ZONE: 'zone-a',
      TRIPTYCH_REGION: 'local',
      TRIPTYCH_HOST: HOST,
      TRIPTYCH_CLUSTER_ID: 'cluster-1',
      TRIPTYCH_PORT_WIRE: String(port),
      TRIPTYCH_PORT_ADMIN: String(adminPort),
      TRIPTYCH_SECRET_FILE: tokenFile,
      TRIPTYCH_ADMIN_TOKEN_FILE: tokenFile,
      TRIPTYCH_MEMBERS: JSON.stringify([member]),
      TRIPTYCH_SEEDS: `${HOST}:${port}`,
      TRIPTYCH_REPLICATION_FACTOR: '1',
      TRIPTYCH_DATA_DIR: dataOf(),
      TRIPTYCH_WARM_UP: 'off',
      ...over,
    },
    output,
    limit,
  );
  runs.push(started);
  return { ...started, port };
}

async function stateOf(adminPort: number): Promise<any> {
  const response = await fetch(`http://${HOST}:${adminPort}/admin/state`, { headers: { authorization: `Bearer ${TOKEN}` } });
  return response.json();
}

const identity = (): Record<string, unknown> => JSON.parse(readFileSync(path.join(dataOf(), 'identity.json'), 'utf8'));

describe('a favorites-service', () => {
  it('serves, tells its supervisor so, warns that there is no access control, and exits cleanly on SIGTERM', async () => {
    const { child, listening, ended, logged, port } = await run({ TRIPTYCH_WARM_UP: 'on' });
    const { wire, admin } = await listening;
    expect(wire).toBe(port);
    expect(await stateOf(admin)).toMatchObject({ node: 'a1', faults: 'off', recovery: { isNew: true } });
    expect(logged()).toContainEqual(
      expect.objectContaining({ level: 'warn', msg: expect.stringContaining('there is no access control') }),
    );
    child.kill('SIGTERM');
    expect(await ended).toEqual({ code: 0, signal: null, err: '' });
    expect(identity()).toMatchObject({ cleanStopLsn: expect.any(Number) });
    const again = await run({ TRIPTYCH_FAULTS: 'on' });
    expect(await stateOf((await again.listening).admin)).toMatchObject({
      faults: 'on',
      recovery: { isNew: false, cleanStop: true, method: 'none' },
    });
    expect(again.logged()).toContainEqual(
      expect.objectContaining({ level: 'warn', msg: expect.stringContaining('faults can be injected') }),
    );
  });

  it('requires TLS if it is told to, and says what is wrong with its certificates', async () => {
    const processes = [
      { role: 'store', name: 'a1' },
      { role: 'store', name: 'device' },
    ];
    const certificates = path.join(directory, 'certificates');
    const tls = { TRIPTYCH_TLS: 'required', TRIPTYCH_TLS_DIR: certificateDirectory(certificates, processes[0]!) };
    const early = await run(tls);
    expect((await early.ended).err).toMatch(/^a1: the certificates in .*store.a1 cannot be used: ENOENT.*\n$/);
    makeCertificates({ directory: certificates, clusterId: 'cluster-1', processes, nowMs: Date.now() });
    const { listening, logged, port } = await run(tls);
    expect(await stateOf((await listening).admin)).toMatchObject({
      tls: { mode: 'required', failure: null, unprotectedConnections: 0 },
    });
    expect(
      logged()
        .filter(({ level }) => level === 'warn')
        .map(({ msg }) => msg),
    ).toEqual([expect.stringContaining('loss of a zone')]);
    const network = tlsNetwork({
      mode: 'required',
      directory: certificateDirectory(certificates, processes[1]!),
      clock: systemClock,
    });
    const [client, stranger] = [storeClient(port, network), storeClient(port)];
    // On a busy machine the first attempt to connect may take too long.
    await vi.waitFor(() => client.add('inception-2010'), 30_000);
    await vi.waitFor(() => expect(stranger.add('heat-1995')).rejects.toMatchObject({ code: 'WIRE_HANDSHAKE_REFUSED' }), 30_000);
    for (const { wire } of [client, stranger]) wire.close();
  });

  it('closes its data even if it is told to stop while it starts', async () => {
    const { child, ended } = await run({ TRIPTYCH_WARM_UP: 'on' });
    // Wait until the data directory is open, so that the shutdown has something to close.
    await vi.waitUntil(() => existsSync(path.join(dataOf(), 'identity.json')), { timeout: 30_000, interval: 1 });
    child.kill('SIGTERM');
    expect(await ended).toEqual({ code: 0, signal: null, err: '' });
    expect(identity()).toMatchObject({ cleanStopLsn: expect.any(Number) });
  });

  it('closes its data and ends if its supervisor goes before the program is loaded', async () => {
    const { child, ended } = await run({ TRIPTYCH_WARM_UP: 'on' });
    child.disconnect();
    expect(await ended).toEqual({ code: 0, signal: null, err: '' });
    expect(identity()).toMatchObject({ cleanStopLsn: expect.any(Number) });
  });

  it('closes its data and ends soon after its supervisor, even with a call in flight', async () => {
    const { child, listening, ended, logged, port } = await run({ TRIPTYCH_FAULTS: 'on' });
    const { admin } = await listening;
    // The reply is held back, so the caller stays connected.
    await fetch(`http://${HOST}:${admin}/admin/faults`, {
      method: 'POST',
      headers: { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' },
      body: '{"peer":"*","patternPrefix":"store.get","fault":"hold"}',
    });
    const client = storeClient(port);
    const failure = client.call(PATTERNS.get, { ...ROW, items: ['x'], level: 'ONE' }, 60_000).catch((error: unknown) => error);
    await vi.waitFor(async () => expect((await stateOf(admin)).wire.connections).toBe(1));
    child.disconnect();
    expect(await ended).toEqual({ code: 0, signal: null, err: '' });
    const atMs = (said: string) => Date.parse(String(logged().find(({ msg }) => msg === said)?.['time']));
    expect(atMs('stopped') - atMs('draining')).toBeLessThan(DRAIN_GRACE_MS);
    expect(identity()).toMatchObject({ cleanStopLsn: expect.any(Number) });
    expect(await failure).toMatchObject({ code: 'WIRE_CONNECTION_LOST' });
    client.wire.close();
  });

  it.skipIf(!existsSync('/dev/full'))('serves without a log if there is no room for one', async () => {
    const full = openSync('/dev/full', 'w');
    const { child, listening, ended } = await run({}, full);
    closeSync(full);
    expect(await stateOf((await listening).admin)).toMatchObject({ storage: { state: 'open' } });
    child.kill('SIGTERM');
    expect(await ended).toEqual({ code: 0, signal: null, err: '' });
  });

  // Only Linux has prlimit. store-node.module.spec.ts tests the same with a simulated failure.
  it.skipIf(spawnSync('prlimit', ['--version']).error !== undefined)(
    'refuses writes and says so when its disk is full, and restarts with everything it acknowledged',
    async () => {
      const { child, listening, ended, logged, port } = await run();
      await listening;
      const client = storeClient(port);
      await client.add('before');
      // No file may grow beyond 4 KiB, so the log cannot store the next write.
      execFileSync('prlimit', ['--pid', String(child.pid), '--fsize=4096']);
      await expect(client.add('beyond', 8_000)).rejects.toMatchObject({
        code: expect.stringMatching(/^(STORE|WIRE_CONNECTION_LOST)/),
      });
      const failure = expect.objectContaining({ level: 'fatal', msg: expect.stringContaining('storage has failed') });
      await vi.waitFor(() => expect(logged()).toContainEqual(failure), 10_000);
      await expect(client.add('beyond-too')).rejects.toMatchObject({ code: 'STORE_READ_ONLY' });
      client.wire.close();
      child.kill('SIGKILL');
      await ended;

      const again = await run();
      const recovery = expect.objectContaining({ cleanStop: false, method: 'checkpoint', reason: expect.any(String) });
      expect(await stateOf((await again.listening).admin)).toMatchObject({ recovery, storage: { state: 'open' } });
      await vi.waitFor(() => expect(again.logged()).toContainEqual(expect.objectContaining({ recovery })), 10_000);
    },
  );
});

describe('a favorites-service that cannot start', () => {
  it.each(['TRIPTYCH_PORT_WIRE', 'TRIPTYCH_PORT_ADMIN'])(
    'says in one line that %s is in use, and ends with code 1',
    async (variable) => {
      const taken = createServer().listen(0, HOST);
      await new Promise((resolve) => taken.once('listening', resolve));
      const { port } = taken.address() as AddressInfo;
      const { ended } = await run({ [variable]: String(port) });
      expect(await ended).toEqual({ code: 1, signal: null, err: `a1 cannot listen on ${HOST}:${port}: the port is in use\n` });
      taken.close();
    },
  );

  it.skipIf(spawnSync('prlimit', ['--version']).error !== undefined)(
    'serves with a limited address space, and names the limit if its table does not fit',
    async () => {
      const limit = `--as=${8 * 2 ** 30}`;
      const first = await run({}, undefined, limit);
      const client = storeClient((await first.listening).wire);
      await vi.waitFor(() => client.add('alien-1979'), 10_000);
      client.wire.close();
      first.child.kill('SIGTERM');
      expect(await first.ended).toMatchObject({ code: 0 });

      // The file is sparse, so it uses no disk space.
      const table = path.join(dataOf(), 'live.table');
      truncateSync(table, 6 * 2 ** 30);
      const { code, err } = await (await run({}, undefined, limit)).ended;
      expect([code, err]).toEqual([1, expect.stringMatching(/^a1: the address space is limited to 8192 MiB.*ulimit -v.*\n$/)]);
      expect(statSync(table).size).toBe(6 * 2 ** 30);
    },
  );

  it.skipIf(spawnSync('prlimit', ['--version']).error !== undefined)(
    'keeps file descriptors free during a burst of connections to its wire port',
    async () => {
      const { wire, admin } = await (await run({}, undefined, '--nofile=256')).listening;
      const sockets = Array.from({ length: 400 }, () => connect(wire, HOST).on('error', () => {}));
      // The node closes the last one only after it has accepted all that it can.
      await Promise.allSettled([once(sockets.at(-1)!.resume(), 'close')]);
      expect(await stateOf(admin)).toMatchObject({ storage: { state: 'open' } });
      for (const socket of sockets) socket.destroy();
    },
  );

  it('does not touch the data of a running node', async () => {
    const first = await run();
    const { admin } = await first.listening;
    const { ended } = await run();
    expect(await ended).toEqual({
      code: 1,
      signal: null,
      err: `a1: data directory refused: another process has ${dataOf()} open\n`,
    });
    expect(await stateOf(admin)).toMatchObject({ storage: { state: 'open' } });
  });
});
