/** The session over fake nodes: what the driver does with calls that are late, lost or rejected. */
import type { CqlOptions, CqlSession } from '@app/cassandra-store';
import { translateError } from '@app/cassandra-store/testing';
import { afterEach, beforeEach, describe, expect, it, type TestContext, vi } from 'vitest';
import { openCqlSession } from './driver.js';
import { type FakeAnswer, type FakeCassandra, fakeCassandra } from './testing/fake-cassandra.js';

const CALL: CqlOptions = { consistency: 'LOCAL_QUORUM', timeoutMs: 10_000 };

// By default, macOS has no loopback address 127.0.0.2.
describe.skipIf(process.platform === 'darwin')('a session', () => {
  let cassandra: FakeCassandra;
  let session: CqlSession;
  beforeEach(async () => {
    cassandra = await fakeCassandra();
    session = await openCqlSession({ contactPoints: cassandra.contactPoints, datacenter: 'eu', rack: 'zone-a' });
  });
  afterEach(async () => {
    await session.close();
    cassandra.close();
  });
  const execute = (query: string, options: Partial<CqlOptions> = {}) =>
    session.execute({ query, parameters: [] }, { ...CALL, ...options });
  const failureOf = (kind: 'read' | 'write', options: Partial<CqlOptions> = {}) =>
    execute(kind, options).then(
      () => null,
      (error: unknown) => translateError(error, kind),
    );
  const executed = (query: string): number =>
    cassandra.nodes.flatMap((node) => node.executed).filter((text) => text === query).length;

  it('asks a second node when the first is late, but never for a change of the schema', async () => {
    const change = Promise.withResolvers<FakeAnswer>();
    cassandra.nodes[0].answer = (query) => (query === 'CREATE' ? change.promise : 'never');
    const created = execute('CREATE', { changesSchema: true });
    // The SELECT is sent after the CREATE, so by the time it is hedged, the CREATE would have been hedged too.
    expect(await execute('SELECT')).toMatchObject({ isHedged: true });
    change.resolve('done');
    await created;
    expect([executed('CREATE'), executed('SELECT')]).toEqual([1, 2]);
  });

  it('sends a statement for the first time although a node hangs', async () => {
    cassandra.nodes[1].awake = Promise.withResolvers<void>().promise;
    expect(await execute('SELECT')).toMatchObject({ coordinator: { rack: 'zone-a' }, isHedged: false });
  }, 4_000);

  it('sends all changes of the schema to one node, and none again when that is lost', async () => {
    const elsewhere = await openCqlSession({ contactPoints: cassandra.contactPoints, datacenter: 'eu', rack: 'of no node' });
    const create = () => elsewhere.execute({ query: 'CREATE', parameters: [] }, { ...CALL, changesSchema: true });
    for (let at = 0; at < 3; at++) await create();
    cassandra.nodes[0].answer = () => 'lost';
    await expect(create()).rejects.toThrow('Socket was closed');
    expect(cassandra.nodes.map((node) => node.executed.length)).toEqual([4, 0, 0]);
    await elsewhere.close();
  });

  describe('with a write that a node may have', () => {
    const failure = (timeoutMs: number) => failureOf('write', { timeoutMs });

    it('does not take the rejection of the next node for an answer', async () => {
      const [first, ...others] = cassandra.nodes;
      first.answer = () => 'lost';
      for (const node of others) node.answer = () => 'unavailable';
      expect(await failure(10_000)).toMatchObject({ code: 'STORE_WRITE_TIMEOUT', applied: 'unknown' });
    });

    it('waits for that node although others reject', async () => {
      const [first, ...others] = cassandra.nodes;
      first.answer = () => 'never';
      for (const node of others) node.answer = () => 'unavailable';
      expect(await failure(500)).toMatchObject({ code: 'STORE_WRITE_TIMEOUT', applied: 'unknown' });
      expect(cassandra.nodes.map(({ executed: { length } }) => length)).toEqual([1, 1, 1]);
    });
  });

  it('knows that nothing was done when all nodes reject or are down, and how many replicas are left', async () => {
    const refusal = { code: 'STORE_QUORUM_UNAVAILABLE', details: { needed: 2, alive: 1 } };
    for (const node of cassandra.nodes) node.answer = () => 'unavailable';
    expect(await failureOf('write')).toMatchObject(refusal);
    for (const node of cassandra.nodes.slice(1)) node.close();
    await vi.waitUntil(() => session.nodes().filter(({ isUp }) => isUp).length === 1, { timeout: 10_000 });
    expect(await failureOf('write')).toMatchObject(refusal);
    expect(await failureOf('read')).toMatchObject(refusal);
  });

  it('is rejected in a data centre that has no nodes, with the names of the others, and leaves no connection', async () => {
    await session.close();
    await vi.waitUntil(() => cassandra.nodes.every(({ connectionCount }) => connectionCount === 0));
    await expect(openCqlSession({ contactPoints: cassandra.contactPoints, datacenter: 'us', rack: 'zone-a' })).rejects.toThrow(
      'the data centre us has no nodes; the cluster has nodes in eu',
    );
    await vi.waitUntil(() => cassandra.nodes.every(({ connectionCount }) => connectionCount === 0), { timeout: 5_000 });
  });
});

// These tests mostly wait for the driver's timers, so they run concurrently, each with its own nodes.
describe.skipIf(process.platform === 'darwin').concurrent('a session with failing nodes', { timeout: 60_000 }, () => {
  const SOON = { timeout: 15_000 };
  async function start(onTestFinished: TestContext['onTestFinished']) {
    const cassandra = await fakeCassandra();
    onTestFinished(() => cassandra.close());
    const session = await openCqlSession({ contactPoints: cassandra.contactPoints, datacenter: 'eu', rack: 'zone-a' });
    onTestFinished(() => session.close());
    const execute = (query: string, options: Partial<CqlOptions> = {}) =>
      session.execute({ query, parameters: [] }, { ...CALL, ...options });
    const sum = (counts: readonly number[]): number => counts.reduce((all, count) => all + count, 0);
    const connections = (): number[] => cassandra.nodes.map(({ connectionCount }) => connectionCount);
    const registrations = (): number => sum(cassandra.nodes.map(({ registrationCount }) => registrationCount));
    const upCount = (): number => session.nodes().filter(({ isUp }) => isUp).length;
    /**
     * Stops and restarts the nodes. They do not respond until the driver has opened its control connection in addition to the
     * three pools. Otherwise the control connection could borrow a pool's connection.
     * @returns a function that lets the nodes respond, and resolves when the control connection is in use
     */
    const outage = async (): Promise<() => Promise<void>> => {
      // Stop the control connection's node last, so that the connection cannot move to another node.
      for (const node of cassandra.nodes) if (node.registrationCount === 0) node.close();
      await vi.waitUntil(() => upCount() === 1, SOON);
      cassandra.close();
      await vi.waitUntil(() => upCount() === 0, SOON);
      for (const node of cassandra.nodes) node.registrationCount = 0;
      const { promise, resolve } = Promise.withResolvers<void>();
      for (const node of cassandra.nodes) node.awake = promise;
      await Promise.all(cassandra.nodes.map((node) => node.listen(cassandra.contactPoints[0]!.port)));
      await vi.waitUntil(() => sum(connections()) > 3, SOON);
      return async () => {
        resolve();
        await vi.waitUntil(() => registrations() > 0, SOON);
      };
    };

    return { cassandra, session, execute, connections, registrations, upCount, outage };
  }

  it('leaves a node that hangs, before calls fail, and returns to it', async ({ expect, onTestFinished }) => {
    const { cassandra, execute } = await start(onTestFinished);
    const [nearest] = cassandra.nodes;
    const { promise, resolve } = Promise.withResolvers<void>();
    await execute('SELECT');
    nearest.awake = promise;
    const answers = [];
    for (let round = 0; round < 30; round++)
      answers.push(...(await Promise.all(Array.from({ length: 10 }, () => execute('SELECT', { timeoutMs: 2_000 })))));
    expect(answers.filter(({ isHedged }) => isHedged).length).toBeLessThanOrEqual(20);
    resolve();
    await vi.waitUntil(async () => (await execute('SELECT')).coordinator?.rack === nearest.rack, {
      timeout: 20_000,
      interval: 1,
    });
  });

  it('after an outage, has one connection to each node, and leaves none when it is closed', async ({
    expect,
    onTestFinished,
  }) => {
    const { session, outage, connections, execute, upCount, registrations } = await start(onTestFinished);
    for (let round = 0; round < 3; round++) {
      const answer = await outage();
      await answer();
      await vi.waitUntil(() => upCount() === 3, SOON);
      await execute('SELECT');
      await expect.poll(connections, SOON).toEqual([1, 1, 1]);
      // The driver registers twice when it reconnects. More would mean that reconnections multiply.
      expect(registrations()).toBeLessThanOrEqual(2);
    }
    await session.close();
    await expect.poll(connections, SOON).toEqual([0, 0, 0]);
  });

  it('after an outage, leaves no connection to a node that rejected to describe the cluster', async ({
    expect,
    onTestFinished,
  }) => {
    const { session, outage, connections, cassandra } = await start(onTestFinished);
    const answer = await outage();
    let refusalsLeft = 1;
    for (const node of cassandra.nodes) node.describesCluster = () => refusalsLeft-- <= 0;
    await answer();
    await session.close();
    await expect.poll(connections, SOON).toEqual([0, 0, 0]);
  });

  it('after an outage, leaves no connection when it is closed while it reconnects', async ({ expect, onTestFinished }) => {
    const { session, outage, connections } = await start(onTestFinished);
    const answer = await outage();
    await session.close();
    await answer();
    await expect.poll(connections, SOON).toEqual([0, 0, 0]);
  });
});
