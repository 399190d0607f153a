/**
 * Tests the admin port of a store node, its lifecycle, and how it handles a disk failure. The node runs in this process, with real
 * sockets and a real disk.
 */
import 'reflect-metadata';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { StoreConfiguration } from '@app/environment';
import { PATTERNS } from '@app/contracts';
import { StoreNode } from '@app/store';
import { openLmdbEngine } from '@app/store/adapters';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { RunningNode } from '@app/store/server';
import { systemClock } from '@app/time';
import { Controller, Get, type INestApplicationContext } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { pino } from 'pino';
import request from 'supertest';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { FaultDisk } from '../../../libs/store/src/testing/fault-disk.js';
import { AdminPort } from './admin/admin-port.js';
import { NodeFaults } from './node/node-faults.js';
import type { StoreNodeOptions } from './store-node-options.js';
import { StoreNodeModule } from './store-node.module.js';
import { singleNodeOptions } from './testing/single-node-options.js';
import { HOST, ROW, storeClient, type StoreClient } from './testing/store-client.js';

const TOKEN = 'a-token-of-at-least-thirty-two-characters';

let directory: string;
let cleanups: (() => unknown)[];
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'store-node-'));
  cleanups = [];
});
afterEach(async () => {
  for (const cleanup of cleanups.toReversed()) await cleanup();
  rmSync(directory, { recursive: true });
});

function optionsOf(over: Partial<StoreConfiguration>, died: string[] = [], logged: string[] = []): StoreNodeOptions {
  return {
    ...singleNodeOptions(directory, over),
    adminToken: () => TOKEN,
    log: pino({}, { write: (line) => logged.push((JSON.parse(line) as { msg: string }).msg) }),
    die: (why) => died.push(why),
  };
}

async function expectClosedCleanly(): Promise<void> {
  const { dataDirectory, clusterId } = optionsOf({}).configuration;
  const { engine, recovery } = openLmdbEngine({ directory: dataDirectory, clusterId, nodeId: 'a1', clock: systemClock });
  await new Promise((resolve) => engine.close(resolve));
  expect(recovery).toMatchObject({ isNew: false, cleanStop: true });
}

const portsOf = (app: INestApplicationContext) => ({
  wire: app.get<RunningNode>(RUNNING_NODE).address.port,
  admin: app.get(AdminPort).port,
});

interface Started extends StoreClient {
  readonly store: { readonly app: INestApplicationContext; readonly ports: ReturnType<typeof portsOf> };
  readonly disk: FaultDisk;
  readonly died: string[];
  readonly logged: string[];
  readonly ask: (method: string, url: string, body?: unknown) => Promise<{ status: number; body: any }>;
}

async function started(over: Partial<StoreConfiguration> = {}): Promise<Started> {
  let disk!: FaultDisk;
  const died: string[] = [];
  const logged: string[] = [];
  const options = optionsOf(over, died, logged);
  const { injectable } = new NodeFaults(options);
  const module = await Test.createTestingModule({ imports: [StoreNodeModule.forRoot(options)] })
    .overrideProvider(NodeFaults)
    .useValue({ injectable, wrapDisk: (inner) => (disk = new FaultDisk(inner)) } satisfies NodeFaults)
    .compile();
  const app = module.createNestMicroservice({ strategy: module.get(StoreTransport) });
  cleanups.push(() => app.close());
  await app.listen();
  const store = { app, ports: portsOf(app) };
  const client = storeClient(store.ports.wire);
  cleanups.push(() => client.wire.close());
  const ask: Started['ask'] = async (method, url, body) => {
    const headers = { authorization: `Bearer ${TOKEN}`, ...(body !== undefined && { 'content-type': 'application/json' }) };
    const init = body === undefined ? { method, headers } : { method, headers, body: JSON.stringify(body) };
    const response = await fetch(`http://${HOST}:${store.ports.admin}${url}`, init);
    return { status: response.status, body: await response.json() };
  };
  // Wait until all startup writes are on disk, so that faults affect only the test's own writes.
  await vi.waitFor(
    async () => expect((await ask('GET', '/admin/state')).body.store.witness.standing).not.toBe('unknown'),
    10_000,
  );
  return { store, disk, died, logged, ...client, ask };
}

describe('the admin port of a store node', () => {
  it('shows what the node is, how it started, and what it is doing', async () => {
    const node = await started();
    await node.add('alien-1979');
    const { status, body } = await node.ask('GET', '/admin/state');
    expect(status).toBe(200);
    expect(body).toMatchObject({
      node: 'a1',
      zone: 'zone-a',
      clusterId: 'cluster-1',
      faults: 'on',
      draining: false,
      recovery: { isNew: true, cleanStop: false },
      storage: { state: 'open', failure: null, durableLsn: expect.any(Number) },
      store: { engine: { pendingBatches: 0 }, damagedRows: 0, slotSync: { waitingSlots: 0 }, witness: { standing: 'new' } },
      wire: { connections: 1, callsInFlight: 0, heard: {} },
      peers: {},
    });
  });

  it('shows calls in flight, and the requests of each peer', async () => {
    const node = await started();
    node.disk.hold();
    const adding = node.add('alien-1979');
    await vi.waitFor(
      async () =>
        expect((await node.ask('GET', '/admin/state')).body).toMatchObject({
          wire: { callsInFlight: 1 },
          store: { engine: { pendingBatches: 1 } },
        }),
      10_000,
    );
    node.disk.release();
    await adding;
    await node.call(PATTERNS.peer, { hlc: 0, epoch: 0, kind: 'ping' });
    expect((await node.ask('GET', '/admin/state')).body.wire).toMatchObject({
      connections: 1,
      callsInFlight: 0,
      heard: { device: { ping: 1 } },
      served: { oldest: [] },
    });
  });

  it('requires the token', async () => {
    const { store } = await started();
    expect((await fetch(`http://${HOST}:${store.ports.admin}/admin/state`)).status).toBe(401);
    expect((await fetch(`http://${HOST}:${store.ports.admin}/admin/faults`, { method: 'DELETE' })).status).toBe(401);
  });
});

describe('faults injected through the admin port', () => {
  const GET = [PATTERNS.get, { ...ROW, items: ['alien-1979'], level: 'ONE' }] as const;

  it('hold back one kind of reply to one peer until they are lifted', async () => {
    const node = await started();
    const held = await node.ask('POST', '/admin/faults', { peer: 'device', patternPrefix: 'store.get', fault: 'hold' });
    expect(held).toEqual({ status: 200, body: { id: '1' } });
    let isAnswered = false;
    const answer = node.call(...GET).then(() => (isAnswered = true));
    // While that reply is held, other replies still arrive over the same connection.
    await node.call(PATTERNS.list, { ...ROW, limit: 10, level: 'ONE' });
    expect(isAnswered).toBe(false);
    expect(await node.ask('DELETE', '/admin/faults/1')).toEqual({ status: 200, body: { lifted: ['1'] } });
    await answer;
  });

  it('drop, delay and refuse, can be listed, and can be lifted all at once', async () => {
    const node = await started();
    const rules = [
      { peer: '*', patternPrefix: 'store.get', fault: 'drop' },
      { peer: 'device', patternPrefix: 'store.list', fault: { delayMs: 60 } },
      { peer: 'b1', fault: 'refuse' },
    ];
    for (const rule of rules) await node.ask('POST', '/admin/faults', rule);
    expect((await node.ask('GET', '/admin/faults')).body).toEqual({
      faults: rules.map((rule, i) => ({ id: String(i + 1), ...rule })),
    });
    await expect(node.call(...GET, 100)).rejects.toMatchObject({ code: 'WIRE_DEADLINE' });
    const beganMs = performance.now();
    await node.call(PATTERNS.list, { ...ROW, limit: 10, level: 'ONE' });
    expect(performance.now() - beganMs).toBeGreaterThan(50);

    await node.ask('POST', '/admin/faults', { peer: 'device', fault: 'refuse' });
    await expect(node.call(...GET)).rejects.toMatchObject({ code: expect.stringMatching(/^WIRE_/) });
    await vi.waitFor(() => expect(node.wire.state).toMatchObject({ kind: 'down', reason: { code: 'WIRE_HANDSHAKE_REFUSED' } }));
    expect((await node.ask('DELETE', '/admin/faults')).body).toEqual({ lifted: ['1', '2', '3', '4'] });
    expect((await node.ask('GET', '/admin/faults')).body).toEqual({ faults: [] });
    await vi.waitFor(() => expect(node.wire.isConnected).toBe(true), { timeout: 5_000 });
    expect(await node.call(...GET)).toMatchObject({ items: [null] });
  });

  it('are refused when malformed, naming the wrong field', async () => {
    const node = await started();
    const wrong: [unknown, RegExp][] = [
      [{}, /peer/],
      [{ peer: '..', fault: 'hold' }, /^peer: a process name, \*/],
      [{ peer: 'b1', fault: 'explode' }, /^fault: hold, drop, refuse or /],
      [{ peer: 'b1', fault: { delayMs: 0 } }, /^fault/],
      [{ peer: 'b1', fault: { delayMs: 1e9 } }, /^fault/],
      [{ peer: 'b1', fault: 'hold', patternPrefix: '' }, /^patternPrefix/],
      [{ peer: 'b1', fault: 'refuse', patternPrefix: 'store.' }, /^patternPrefix: refuse affects whole connections/],
      [{ peer: 'b1', fault: 'hold', more: 1 }, /more/],
      [[], /./],
    ];
    for (const [body, detail] of wrong) {
      const reply = await node.ask('POST', '/admin/faults', body);
      expect([body, reply.status, reply.body.code, reply.body.detail]).toEqual([
        body,
        400,
        'REQUEST_INVALID',
        expect.stringMatching(detail),
      ]);
    }
    const unknown = await node.ask('DELETE', '/admin/faults/7');
    expect([unknown.status, unknown.body.code]).toEqual([404, 'ROUTE_UNKNOWN']);
    expect((await node.ask('GET', '/admin/faults')).body).toEqual({ faults: [] });
  });

  it('are refused unless the process was started with TRIPTYCH_FAULTS=on', async () => {
    const node = await started({ faults: false });
    const calls: [string, string, unknown?][] = [
      ['POST', '/admin/faults', { peer: '*', fault: 'drop' }],
      ['GET', '/admin/faults'],
      ['DELETE', '/admin/faults'],
      ['DELETE', '/admin/faults/1'],
    ];
    for (const [method, url, body] of calls) {
      const reply = await node.ask(method, url, body);
      expect([method, reply.status, reply.body.code, reply.body.detail]).toEqual([
        method,
        403,
        'ACCESS_DENIED',
        expect.stringContaining('TRIPTYCH_FAULTS=on'),
      ]);
    }
    expect((await node.ask('GET', '/admin/state')).body.faults).toBe('off');
    expect(await node.call(...GET)).toMatchObject({ items: [null] });
  });
});

describe('a store node', () => {
  it('refuses writes when its disk fails, and still serves what it had acknowledged', async () => {
    const node = await started();
    await node.add('alien-1979');
    node.disk.failSyncs(new Error('EIO'));
    await expect(node.add('heat-1995')).rejects.toMatchObject({ code: expect.stringMatching(/^STORE_/) });
    await expect(node.add('brazil-1985')).rejects.toMatchObject({ code: 'STORE_READ_ONLY', applied: 'no' });
    expect(await node.call(PATTERNS.get, { ...ROW, items: ['alien-1979'], level: 'ONE' })).toMatchObject({
      items: [{ item: 'alien-1979' }],
    });
    expect(await node.call(PATTERNS.get, { ...ROW, items: ['heat-1995'], level: 'ONE' })).toMatchObject({ items: [null] });
    expect((await node.ask('GET', '/admin/state')).body.storage).toMatchObject({
      state: 'failed',
      failure: expect.stringContaining('EIO'),
    });
    expect(node.died).toEqual([]);
  });

  it('rejects a directory that is in use before its agent starts, which would report the directory as a copy to delete', async () => {
    await started();
    const agent = { directory: path.join(directory, 'cluster'), seeds: [], advertise: undefined, managesCertificates: false };
    await expect(started({ agent })).rejects.toMatchObject({ code: 'STORE_FAILED', details: { reason: 'in-use' } });
    expect(existsSync(agent.directory)).toBe(false);
  });

  it('closes its data cleanly when it cannot listen', async () => {
    const taken = createServer().listen(0, HOST);
    await new Promise((resolve) => taken.once('listening', resolve));
    cleanups.push(() => taken.close());
    const { port } = taken.address() as AddressInfo;
    for (const ports of [{ wirePort: port }, { adminPort: port }]) {
      const module = await Test.createTestingModule({ imports: [StoreNodeModule.forRoot(optionsOf(ports))] }).compile();
      const app = module.createNestMicroservice({ strategy: module.get(StoreTransport) });
      await expect(app.listen()).rejects.toMatchObject({ code: 'EADDRINUSE', port });
      await app.close();
      await expectClosedCleanly();
    }
  });

  it('finishes a write while it drains, keeps its admin port open until then, and closes its data last', async () => {
    const node = await started();
    await node.add('alien-1979');
    await vi.waitFor(() => expect(node.logged).toContain('ready'), 10_000);
    node.disk.hold();
    const adding = node.add('heat-1995');
    const state = async () => (await node.ask('GET', '/admin/state')).body;
    await vi.waitFor(async () => expect((await state()).store.engine.pendingBatches).toBe(1), 10_000);
    const { engine } = node.store.app.get<RunningNode>(RUNNING_NODE);
    const admin = node.store.app.get(AdminPort);
    const closeAdmin = admin.onApplicationShutdown.bind(admin);
    const storageAfterAdmin: string[] = [];
    admin.onApplicationShutdown = () => closeAdmin().then(() => void storageAfterAdmin.push(engine.state));
    node.logged.length = 0;

    const closing = node.store.app.close();
    expect(await state()).toMatchObject({ draining: true, storage: { state: 'open' } });
    node.disk.release();
    await Promise.all([adding, closing]);
    expect(storageAfterAdmin).toEqual(['open']);
    // The monitor stops before the drain, so a planned stop does not look like a failure.
    expect(node.logged.filter((message) => message.includes('ready'))).toEqual([]);
    await expect(state()).rejects.toThrow('fetch failed');
    await expectClosedCleanly();
  });

  it('runs inside a hybrid application, without listening to the events of the process', async () => {
    @Controller()
    class NameController {
      constructor(private readonly node: StoreNode) {}

      @Get()
      name(): string {
        return this.node.id;
      }
    }
    const listeners = () => ['SIGTERM', 'SIGINT', 'disconnect'].map((event) => process.listenerCount(event));
    const before = listeners();
    const imports = [StoreNodeModule.forRootAsync({ useFactory: async () => optionsOf({}) })];
    const module = await Test.createTestingModule({ imports, controllers: [NameController] }).compile();
    const app = module.createNestApplication(new FastifyAdapter());
    cleanups.push(() => app.close());
    app.connectMicroservice({ strategy: app.get(StoreTransport) });
    await app.startAllMicroservices();
    await app.listen(0, HOST);
    const client = storeClient(portsOf(app).wire);
    cleanups.push(() => client.wire.close());

    await request(app.getHttpServer()).get('/').expect(200, 'a1');
    await client.add('alien-1979');
    expect(await client.call(PATTERNS.ring, {})).toMatchObject({ members: [{ node: 'a1' }] });
    expect(listeners()).toEqual(before);
    await app.close();
    await expectClosedCleanly();
  });
});
