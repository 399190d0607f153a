/** Tests the supervisor with real processes. They are stubs, which start within milliseconds and misbehave on request. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { connectCluster, readClusterFile } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { freePortBlock } from './plan/free-ports.js';
import { type ClusterHandle, startCluster } from './local-cluster.js';
import { eventually, isAlive, processState } from './testing/condition.js';
import { ALL, pidOf, pids, record, states, STUB, stubClusters, WARNING } from './testing/stub-clusters.js';

vi.setConfig({ testTimeout: 60_000 });
const stubs = stubClusters();
const { options, cluster, open, refusal } = stubs;
const ONE_ZONE = { zones: 1 };
const told = () => readFileSync(stubs.events, 'utf8').trim().split('\n');
/** The order in which the roles appear, each once. */
const roles = (lines: readonly string[], what: string) => {
  const names = lines.filter((line) => line.endsWith(what)).map((line) => line.split(' ')[0] ?? '');
  const seen = names.map((name) => (name === 'round-robin' ? name : name.startsWith('gateway') ? 'gateway' : 'store'));
  return seen.filter((role, index) => role !== seen[index - 1]);
};

describe('a start', () => {
  it('starts store nodes first, then gateways, then the round robin, and ends when every gateway is ready', async () => {
    const one = await cluster();
    expect(roles(told(), 'started')).toEqual(['store', 'gateway', 'round-robin']);
    expect(Object.keys(states(one))).toEqual(ALL);
    expect(new Set(Object.values(states(one)))).toEqual(new Set(['running']));
    for (const { role, host, port } of one.plan.processes) {
      if (role !== 'gateway') continue;
      expect((await fetch(`http://${host}:${port}/health/ready`)).status).toBe(200);
    }
  });

  it('records what runs where, in agreement with the processes themselves', async () => {
    const one = await cluster();
    const written = readClusterFile(stubs.directory);
    expect(written).toEqual(one.status());
    expect(written).toMatchObject({
      format: 1,
      zones: 2,
      nodesPerZone: 1,
      replicationFactor: 2,
      supervisor: { pid: process.pid },
    });
    for (const { name, host, port, zone, pid, state, dataDirectory, exit } of written?.processes ?? []) {
      const answer = await fetch(`http://${host}:${port}/`);
      expect(answer.headers.get('served-by')).toBe(name);
      const environment = (await answer.json()) as Record<string, string>;
      expect(environment.TRIPTYCH_CLUSTER_ID).toBe(written?.clusterId);
      expect(environment.TRIPTYCH_ZONE ?? null).toBe(zone);
      expect(environment.TRIPTYCH_DATA_DIR ?? null).toBe(dataDirectory);
      expect(isAlive(pid ?? 0)).toBe(true);
      expect([state, exit]).toEqual(['running', null]);
    }
    expect(statSync(path.join(stubs.directory, 'cluster.json')).mode & 0o777).toBe(0o600);
  });

  it('writes the output of each process to its own log, and rotates a large one', async () => {
    await refusal({ STUB_FAILS: 'a1' }, ONE_ZONE);
    const log = path.join(stubs.directory, 'a1', 'log');
    expect(readFileSync(log, 'utf8')).toBe('asked to fail\n');
    await refusal({ STUB_FAILS: 'a1' }, ONE_ZONE);
    expect(readFileSync(log, 'utf8')).toBe('asked to fail\nasked to fail\n');
    writeFileSync(log, Buffer.alloc(17 * 1024 * 1024));
    await refusal({ STUB_FAILS: 'a1' }, ONE_ZONE);
    expect(readFileSync(log, 'utf8')).toBe('asked to fail\n');
    expect(statSync(`${log}.1`).size).toBe(17 * 1024 * 1024);
  });

  it.each([
    ['exits', { STUB_FAILS: 'b1' }, 'b1 exited with code 3 during the start (asked to fail); see '],
    ['never listens', { STUB_SILENT: 'a1,b1' }, '1 did not start within 0.2 s; see '],
  ])('fails with one line and leaves nothing running if a process %s', async (_, behaviour, line) => {
    const one = await open(behaviour, 'STUB_SILENT' in behaviour ? { startTimeoutMs: 200 } : {});
    const seen = new Set<number>();
    const watching = setInterval(() => {
      if (existsSync(path.join(stubs.directory, 'cluster.json'))) for (const pid of pids(one)) seen.add(pid);
    }, 5);
    await expect(one.launch()).rejects.toThrow(line);
    clearInterval(watching);
    expect(seen.size).toBeGreaterThan(0);
    expect([...seen].filter(isAlive)).toEqual([]);
    expect(new Set(one.processes.map(({ pid }) => pid))).toEqual(new Set([null]));
    expect(readClusterFile(stubs.directory)?.supervisor).toBeNull();
    // The directory is free again.
    await open();
  });

  it('can be stopped half way, and leaves nothing running', async () => {
    const one = await open({ STUB_SILENT: 'gateway-b' });
    const launched = one.launch().then(
      () => 'launched',
      (error: Error) => error.message,
    );
    const running = await eventually(
      'the gateways are starting',
      () => existsSync(stubs.events) && roles(told(), 'started').length === 2 && pids(one),
    );
    await one.stop();
    expect(await launched).toBe('stopped before it was ready');
    expect(running.filter(isAlive)).toEqual([]);
  });

  it('fails at once if a process dies that had already started', async () => {
    const one = await open({ STUB_SILENT: 'gateway-b' });
    const launched = one.launch().then(
      () => 'launched',
      (error: Error) => error.message,
    );
    await eventually('a gateway runs', () => existsSync(stubs.events) && told().includes('gateway-b started'));
    const running = pids(one);
    process.kill(pidOf(one, 'a1'), 'SIGKILL');
    expect(await launched).toMatch(/^a1 was killed by SIGKILL during the start; see /);
    expect(running.filter(isAlive)).toEqual([]);
  });

  it('loads initial data once the gateways are ready, and waits for it', async () => {
    const seen: string[] = [];
    const one = await cluster(
      {},
      {
        ...ONE_ZONE,
        load: async ({ connection }) => {
          const { clusterId, processes } = await connection.status();
          const gateway = processes.find(({ role }) => role === 'gateway');
          seen.push(clusterId, String((await fetch(`http://${gateway?.host}:${gateway?.port}/health/ready`)).status));
        },
      },
    );
    expect(seen).toEqual([one.clusterId, '200']);
  });

  it('loads data into a new cluster when its store nodes run and before its gateways do, but not into one that ran before', async () => {
    const running: string[][] = [];
    for (let start = 0; start < 2; start++) {
      const one: ClusterHandle = await open(
        {},
        {
          ...ONE_ZONE,
          preload: async () =>
            void running.push([...new Set(one.processes.filter(({ state }) => state === 'running').map(({ role }) => role))]),
        },
      );
      await one.launch();
      await one.stop();
    }
    expect(running).toEqual([['store']]);
  });

  it('can be stopped while it loads data, which aborts the load', async () => {
    let told: AbortSignal | undefined;
    const one = await open({}, { ...ONE_ZONE, load: (_, ending) => new Promise(() => (told = ending)) });
    const launched = one.launch().catch((error: Error) => error.message);
    const ending = await eventually('it loads', () => told);
    expect(ending.aborted).toBe(false);
    await one.stop();
    expect(ending.aborted).toBe(true);
    expect(await launched).toBe('stopped before it was ready');
  });

  it('warns if the layout cannot survive the loss of a zone, and is refused with --survive zone', async () => {
    expect(await refusal({}, { survive: 'zone' })).toBe(WARNING.replace('warning: ', ''));
    expect(existsSync(stubs.directory)).toBe(false);
    const said: string[] = [];
    await open({}, { say: (line) => said.push(line) });
    expect(said).toEqual([WARNING]);
    await open({}, { zones: 3, survive: 'zone', say: (line) => said.push(line), dataDirectory: `${stubs.directory}-2` });
    expect(said).toEqual([WARNING]);
  });

  it('keeps the --survive that the cluster was created with, and warns about another one', async () => {
    const first = await open({}, { zones: 3, nodesPerZone: 2, survive: 'nothing' });
    // The remaining nodes cannot survive the loss of a zone, although a new cluster with this layout would be required to.
    for (const name of ['b1', 'b2']) await first.removeStore(name);
    await first.stop();
    const said: string[] = [];
    const options = { zones: 3, nodesPerZone: 2, say: (line: string) => said.push(line) };
    const second = await open({}, options);
    expect(second.plan.survive).toBe('nothing');
    await second.stop();
    expect(said).toEqual([]);
    const third = await open({}, { ...options, survive: 'node' });
    expect(third.plan.survive).toBe('nothing');
    const warning =
      'warning: ignoring --survive node: this cluster was created with --survive nothing, which only --fresh can change';
    expect(said).toEqual([warning]);
  });

  it('is refused before anything runs if a port is in use, naming the port and its purpose', async () => {
    const base = await freePortBlock('127.0.0.1', 9);
    const holder = createServer().listen(base + 2, '127.0.0.1');
    await once(holder, 'listening');
    expect(await refusal({}, { port: base })).toBe(
      `port ${base + 2} (for gateway-b) is in use; the cluster needs 15 ports from ${base} upwards: choose another --port, or 0 for any`,
    );
    expect(existsSync(stubs.events)).toBe(false);
    holder.close();
    const one = await open({}, { port: base });
    expect(record(one, 'round-robin').port).toBe(base);
  });

  it('is refused if fetch blocks one of the ports, naming it', async () => {
    expect(await refusal({}, { port: 5_059 })).toBe(
      'port 5060 (for gateway-a) cannot be used: browsers and fetch block it; ' +
        'the cluster needs 15 ports from 5059 upwards: choose another --port, or 0 for any',
    );
    expect(existsSync(stubs.events)).toBe(false);
  });

  it('serves the console if it gets a page for it, records its URL in cluster.json, and closes it with the cluster', async () => {
    const page = path.join(path.dirname(stubs.directory), 'page');
    mkdirSync(page);
    writeFileSync(path.join(page, 'index.html'), 'the page');
    const one = await open({}, { console: page });
    const { origin, hash } = new URL(one.consoleUrl!);
    expect(one.status().supervisor?.console).toBe(one.consoleUrl);
    expect(await (await fetch(origin)).text()).toBe('the page');
    const stream = await fetch(`${origin}/console/events`, {
      headers: { authorization: `Bearer ${hash.replace('#token=', '')}` },
    });
    expect(stream.status).toBe(200);
    await one.stop();
    // An open stream does not delay the stop.
    await stream.text().catch(() => {});
    await expect(fetch(origin)).rejects.toThrow('fetch failed');
    expect((await open()).consoleUrl).toBeNull();
  });

  it('is refused if its ports go beyond 65535', async () => {
    expect(await refusal({}, { port: 65_530 })).toContain(
      'the cluster needs 15 ports from 65530 upwards, and the highest port is 65535',
    );
  });

  it('is refused in a directory in use, without disturbing the cluster there', async () => {
    const one = await cluster({}, ONE_ZONE);
    expect(await refusal({})).toBe(
      `${stubs.directory} is in use by a running cluster (supervisor pid ${process.pid}): stop the cluster, or choose another directory with --data`,
    );
    expect(pids(one).every(isAlive)).toBe(true);
    expect((await connectCluster(stubs.directory, {}).status()).clusterId).toBe(one.clusterId);
  });

  it('gives two clusters side by side different ports', async () => {
    const both = [await cluster({}, ONE_ZONE), await cluster({}, { ...ONE_ZONE, dataDirectory: `${stubs.directory}-2` })];
    const ports = both.flatMap(({ plan }) => plan.processes.map(({ port }) => port));
    expect(new Set(ports).size).toBe(6);
  });

  it.each([false, true])('kills processes that an earlier run left behind, and no others (fresh: %s)', async (fresh) => {
    const first = await open();
    const { clusterId, processes } = first.status();
    await first.stopAtOnce();
    const stubborn = startStub({ TRIPTYCH_CLUSTER_ID: clusterId, TRIPTYCH_NODE_ID: 'a1' });
    const stranger = startStub({ TRIPTYCH_CLUSTER_ID: 'another', TRIPTYCH_NODE_ID: 'b1' });
    const stale = {
      ...first.status(),
      processes: processes.map((one) => ({ ...one, pid: { a1: stubborn.pid, b1: stranger.pid }[one.name] ?? null })),
    };
    writeFileSync(path.join(stubs.directory, 'cluster.json'), JSON.stringify(stale));
    await Promise.all([stubborn.listening, stranger.listening]);
    const said: string[] = [];
    await open({}, { fresh, say: (line) => said.push(line) });
    expect(said).toEqual([WARNING, 'killed a1, which an earlier run had left behind']);
    expect([isAlive(stubborn.pid), isAlive(stranger.pid)]).toEqual([false, true]);
    stranger.kill();
  });
});

describe('a process of a running cluster', () => {
  it('that dies is recorded with the signal, and stays dead', async () => {
    const said: string[] = [];
    const one = await cluster({}, { say: (line) => said.push(line) });
    process.kill(pidOf(one, 'b1'), 'SIGKILL');
    await eventually('b1 is shown as dead', () => record(one, 'b1').state === 'exited');
    expect(record(one, 'b1')).toMatchObject({ pid: null, exit: { code: null, signal: 'SIGKILL' } });
    expect(readClusterFile(stubs.directory)).toEqual(one.status());
    expect(said).toEqual([WARNING, 'b1 was killed by SIGKILL']);
    expect(told().filter((line) => line === 'b1 started')).toHaveLength(1);
    expect(Object.values(states(one)).filter((state) => state === 'running')).toHaveLength(4);
  });

  it('can be killed with its zone, and starts again on the same port and data', async () => {
    const said: string[] = [];
    const one = await cluster({}, { say: (line) => said.push(line) });
    const before = [pidOf(one, 'gateway-b'), pidOf(one, 'b1')];
    const ports = one.processes.map(({ port }) => port);
    expect(await one.kill('zone-b')).toEqual([
      { name: 'gateway-b', done: true, text: 'killed' },
      { name: 'b1', done: true, text: 'killed' },
    ]);
    expect(before.filter(isAlive)).toEqual([]);
    expect(told().filter((line) => line.endsWith('stopped'))).toEqual([]);
    expect(states(one)).toMatchObject({ 'gateway-b': 'exited', b1: 'exited', a1: 'running', 'round-robin': 'running' });
    expect(await one.kill('b1')).toEqual([{ name: 'b1', done: true, text: 'was not running' }]);

    expect(await one.start('zone-b')).toEqual([
      { name: 'gateway-b', done: true, text: 'started' },
      { name: 'b1', done: true, text: 'started' },
    ]);
    expect(said.slice(-2).toSorted((a, b) => a.localeCompare(b))).toEqual(['b1 is running again', 'gateway-b is running again']);
    expect(told().slice(-2)).toEqual(['b1 started', 'gateway-b started']);
    expect(one.processes.map(({ port }) => port)).toEqual(ports);
    expect(before).not.toContain(pidOf(one, 'b1'));
    expect(record(one, 'b1').exit).toBeNull();
    expect(await one.start('b1')).toEqual([{ name: 'b1', done: true, text: 'is running' }]);
  });

  it('can be stopped, gateways before store nodes', async () => {
    const one = await cluster();
    expect(await one.stop('zone-b')).toEqual([
      { name: 'gateway-b', done: true, text: 'stopped' },
      { name: 'b1', done: true, text: 'stopped' },
    ]);
    expect(told().slice(-2)).toEqual(['gateway-b stopped', 'b1 stopped']);
    expect(record(one, 'b1').exit).toEqual({ code: 0, signal: null });
  });

  it('is killed if it ignores SIGTERM', async () => {
    const one = await cluster({ STUB_STUBBORN: 'a1' }, { zones: 1, stopTimeoutMs: 50 });
    expect(await one.stop('a1')).toEqual([{ name: 'a1', done: true, text: 'killed' }]);
    expect(record(one, 'a1').exit).toEqual({ code: null, signal: 'SIGKILL' });
  });

  it('that is a gateway is not killed while it serves on after SIGTERM', async () => {
    const one = await cluster({ STUB_STUBBORN: 'gateway-a', TRIPTYCH_DRAIN_MS: '200' }, { ...ONE_ZONE, stopTimeoutMs: 100 });
    const beganMs = performance.now();
    await one.stop('gateway-a');
    expect(performance.now() - beganMs).toBeGreaterThan(290);
    expect(record(one, 'gateway-a').exit).toEqual({ code: null, signal: 'SIGKILL' });
  });

  it('that is being stopped or killed is started after that', async () => {
    const one = await cluster({ STUB_STUBBORN: 'gateway-b' }, { stopTimeoutMs: 500 });
    const before = pidOf(one, 'b1');
    const [stopping, starting] = [one.stop('zone-b'), one.start('b1')];
    // The gateway of zone-b is still draining, but a start in another zone does not wait for it.
    expect(await one.start('a1')).toEqual([{ name: 'a1', done: true, text: 'is running' }]);
    expect([record(one, 'gateway-b').state, pidOf(one, 'b1')]).toEqual(['stopping', before]);
    expect(await starting).toEqual([{ name: 'b1', done: true, text: 'started' }]);
    expect((await stopping).map(({ text }) => text)).toEqual(['killed', 'stopped']);
    const killing = one.kill('b1');
    expect(await one.start('zone-b')).toEqual(['gateway-b', 'b1'].map((name) => ({ name, done: true, text: 'started' })));
    await killing;
    expect(states(one)).toMatchObject({ 'gateway-b': 'running', b1: 'running' });
  });

  it('that is starting is waited for by another start', async () => {
    const one = await cluster({}, ONE_ZONE);
    await one.kill('a1');
    const started = [{ name: 'a1', done: true, text: 'started' }];
    const first = one.start('a1');
    await eventually('a1 is starting', () => record(one, 'a1').state === 'starting');
    expect(await one.start('a1')).toEqual(started);
    expect(states(one)).toMatchObject({ a1: 'running' });
    expect(await first).toEqual(started);
    expect(told().filter((line) => line === 'a1 started')).toHaveLength(2);
  });

  it('that is killed or stopped while its zone starts is not started', async () => {
    const one = await cluster();
    await one.kill('zone-b');
    const starting = one.start('zone-b');
    await eventually('b1 is starting', () => record(one, 'b1').state === 'starting');
    expect((await one.kill('zone-b')).map(({ text }) => text)).toEqual(['was not running', 'killed']);
    expect((await starting)[0]).toEqual({ name: 'gateway-b', done: true, text: 'not started: killed meanwhile' });
    expect(states(one)).toMatchObject({ 'gateway-b': 'exited', b1: 'exited' });
    const [again] = await Promise.all([one.start('zone-b'), one.stop('gateway-b')]);
    expect(again).toEqual([
      { name: 'gateway-b', done: true, text: 'not started: stopped meanwhile' },
      { name: 'b1', done: true, text: 'started' },
    ]);
    // An earlier kill or stop does not affect a later start.
    expect(await one.start('gateway-b')).toEqual([{ name: 'gateway-b', done: true, text: 'started' }]);
  });

  it('can be paused and resumed, and stays the same process', async () => {
    const one = await cluster({}, ONE_ZONE);
    const pid = pidOf(one, 'a1');
    expect(await one.pause('a1')).toEqual([{ name: 'a1', done: true, text: 'paused' }]);
    await eventually('the system has it stopped', () => processState(pid) === 'T');
    expect(readClusterFile(stubs.directory)?.processes.find(({ name }) => name === 'a1')).toMatchObject({ pid, state: 'paused' });
    expect(await one.start('a1')).toEqual([{ name: 'a1', done: false, text: 'is paused' }]);
    expect(await one.resume('a1')).toEqual([{ name: 'a1', done: true, text: 'resumed' }]);
    await eventually('it runs again', () => processState(pid) !== 'T');
    expect(pidOf(one, 'a1')).toBe(pid);
    expect(await one.resume('a1')).toEqual([{ name: 'a1', done: true, text: 'was not paused' }]);
  });

  it('that is dead is skipped when its zone is paused and resumed', async () => {
    const one = await cluster();
    await one.kill('b1');
    const outcomes = (...texts: string[]) => texts.map((text, i) => ({ name: ['gateway-b', 'b1'][i], done: true, text }));
    expect(await one.pause('zone-b')).toEqual(outcomes('paused', 'was not running'));
    expect(await one.resume('zone-b')).toEqual(outcomes('resumed', 'was not paused'));
    expect(record(one, 'b1').state).toBe('exited');
  });

  it('stops in order even if it is paused, by us or by somebody else', async () => {
    const one = await cluster();
    await one.pause('a1');
    process.kill(pidOf(one, 'b1'), 'SIGSTOP');
    await one.stop('store');
    expect(['a1', 'b1'].map((name) => record(one, name).exit)).toEqual(Array(2).fill({ code: 0, signal: null }));
  });

  it('that fails to start again is reported, and the cluster keeps running', async () => {
    const one = await cluster({}, ONE_ZONE);
    await one.kill('a1');
    const holder = createServer().listen(record(one, 'a1').port, '127.0.0.1');
    await once(holder, 'listening');
    const [outcome] = await one.start('a1');
    holder.close();
    expect(outcome).toMatchObject({ name: 'a1', done: false });
    expect(outcome?.text).toMatch(/^a1 exited with code 1 before it was listening; see /);
    expect(states(one)).toMatchObject({ a1: 'exited', 'gateway-a': 'running' });
    expect((await one.start('a1'))[0]?.done).toBe(true);
  });
});

describe('a disk that takes no writes', () => {
  /** Simulates a full disk: no user can write the file. */
  const block = (file: string) => mkdirSync(path.join(stubs.directory, `${file}.next`), { recursive: true });

  it('ends a start with one line that names the cause', async () => {
    block('auth.key');
    const failure = await cluster({}, { auth: true }).catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(CommandError);
    expect((failure as Error).message).toMatch(new RegExp(`^the cluster in ${stubs.directory} cannot start: .*EISDIR.*$`));
  });

  it('does not keep a cluster from stopping, nor from starting again', async () => {
    const said: string[] = [];
    const one = await cluster({}, { ...ONE_ZONE, say: (line) => said.push(line) });
    const running = pids(one);
    block('cluster.json');
    await one.stop();
    expect(running.filter(isAlive)).toEqual([]);
    expect(said.at(-1)).toMatch(/^could not write cluster\.json: .*EISDIR/);
    rmSync(path.join(stubs.directory, 'cluster.json.next'), { recursive: true });
    await open({}, ONE_ZONE);
  });
});

describe('a stop', () => {
  it('ends the round robin first, then gateways, then store nodes, and leaves nothing running', async () => {
    const one = await cluster();
    const running = pids(one);
    await one.pause('gateway-a');
    await one.stop();
    expect(roles(told(), 'stopped')).toEqual(['round-robin', 'gateway', 'store']);
    expect(running.filter(isAlive)).toEqual([]);
    expect(new Set(one.processes.map(({ exit }) => exit?.code))).toEqual(new Set([0]));
    expect(readClusterFile(stubs.directory)).toEqual(one.status());
    expect(readClusterFile(stubs.directory)?.supervisor).toBeNull();
    expect(existsSync(path.join(stubs.directory, 'admin.sock'))).toBe(false);
  });

  it('with stopAtOnce does not wait for processes that ignore SIGTERM', async () => {
    const one = await cluster({ STUB_STUBBORN: ALL.join(',') }, ONE_ZONE);
    const running = pids(one);
    void one.stop();
    await one.stopAtOnce();
    expect(running.filter(isAlive)).toEqual([]);
    expect(new Set(one.processes.map(({ exit }) => exit?.signal))).toEqual(new Set(['SIGKILL']));
  });

  it('keeps the cluster id for the next start, unless that is a fresh one', async () => {
    const first = await open();
    const { clusterId } = first;
    await first.stop();
    const again = await open();
    expect(again.clusterId).toBe(clusterId);
    await again.stop();
    const fresh = await open({}, { fresh: true });
    expect(fresh.clusterId).not.toBe(clusterId);
  });

  it('refuses other commands while it is in progress', async () => {
    const one = await cluster({}, ONE_ZONE);
    const stopping = one.stop();
    await expect(one.start('a1')).rejects.toThrow('the cluster is stopping');
    await stopping;
  });

  it('is also available from startCluster', async () => {
    const handle = await startCluster(options({}, ONE_ZONE));
    const running = handle.processes.flatMap(({ pid }) => pid ?? []);
    expect(running).toHaveLength(3);
    expect(await handle.stop()).toEqual([]);
    expect(running.filter(isAlive)).toEqual([]);
  });
});

/** A process that was not started by the supervisor under test. */
function startStub(environment: NodeJS.ProcessEnv) {
  const child = spawn(process.execPath, [STUB], {
    env: { TRIPTYCH_HOST: '127.0.0.1', TRIPTYCH_PORT_HTTP: '0', ...environment },
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  return { pid: child.pid ?? 0, listening: once(child, 'message'), kill: () => child.kill('SIGKILL') };
}
