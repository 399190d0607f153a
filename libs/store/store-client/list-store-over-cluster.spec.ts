/** Tests the client against the production node code, in virtual time. */
import { describe, expect, it } from 'vitest';
import {
  assert,
  type CallContext,
  type CommitAllRequest,
  type CommitRequest,
  type Operation,
  STORED_TABLES,
} from '@app/contracts';
import { SeededRandom } from '@app/time';
import { favorites, TestCluster } from '@app/store/testing';
import type { PendingWrite, WriteRequest } from '@app/list-store';
import type { ReplicatedListStore } from './replicated-list-store.js';
import { clientOf } from './testing/client-of-cluster.js';
import type { ClusterTransport } from './testing/cluster-transport.js';
import { listStoreContract, type ListStoreHarness, type ListStoreHarnessOptions } from '@app/list-store/testing';

function harnessOf({ maxItems }: ListStoreHarnessOptions): ListStoreHarness {
  const tables = STORED_TABLES.map((table) => ({ ...table, maxItemsPerRow: maxItems }));
  const cluster = new TestCluster({ seed: 5, settings: { tables }, hasLatestFormat: true });
  const { store, transport, clock } = clientOf(cluster);
  // Only a running store waits for changes.
  store.start();
  const lost: boolean[] = [];
  const losing = new Map<string, number>();
  transport.lose = (pattern, payload) => {
    if (!pattern.startsWith('store.commit')) return null;
    const commit = payload as CommitRequest | CommitAllRequest;
    const delta = Buffer.from('delta' in commit ? commit.delta : commit.deltas[0]!).toString('hex');
    const times = losing.get(delta);
    if (times === undefined && lost.length === 0) return null;
    losing.set(delta, (times ?? 0) + 1);
    if (times === undefined) return lost.shift()!;
    return times < 12 ? false : null;
  };
  const forgetSteps = (): void => {
    for (const node of cluster.nodes) {
      transport.crash(node);
      cluster.advance(200);
      transport.start(node);
      cluster.advance(5_000);
    }
  };
  return { store, clock, loseNextReply: (applied) => lost.push(applied), forgetSteps };
}

listStoreContract('ReplicatedListStore over a simulated cluster', harnessOf);

const ADD: Operation = { kind: 'add', value: Uint8Array.of(1) };
const REMOVE: Operation = { kind: 'remove' };

/** One user's session with the store through a gateway in zone a. */
class Session {
  readonly cluster: TestCluster;
  readonly transport: ClusterTransport;
  readonly #store: ReplicatedListStore;
  readonly #user: string;

  constructor(options: { seed?: number; user?: string } = {}) {
    this.cluster = new TestCluster({ seed: options.seed ?? 7 });
    this.#user = options.user ?? 'user-7';
    const { store, transport } = clientOf(this.cluster);
    this.#store = store;
    this.transport = transport;
  }

  request(item: string, operation: Operation, pending?: PendingWrite): WriteRequest {
    return { ...favorites(this.#user), item, operation, level: 'QUORUM', ...(pending && { pending }) };
  }

  /** Runs a write to completion. Returns undefined if the write was acknowledged, and its error otherwise. */
  write(item: string, operation: Operation, pending?: PendingWrite): { code: string; pending?: PendingWrite } | undefined {
    const begun = this.cluster.begin(this.#store.write(this.request(item, operation, pending), this.#context()));
    this.cluster.clock.runUntil(() => begun.state !== 'waiting', 5_000);
    return (begun.error as { code: string; pending?: PendingWrite } | null) ?? undefined;
  }

  list(): string[] {
    const request = { ...favorites(this.#user), limit: 100, level: 'QUORUM' } as const;
    return this.cluster.run(this.#store.list(request, this.#context())).items.map(({ item }) => item);
  }

  /** Returns and clears the log of calls. Each call is formatted like "commit a1". */
  sent(): string[] {
    return this.transport.log.splice(0).map((call) => call.split(' store.').reverse().join(' '));
  }

  #context(): CallContext {
    return {
      deadlineMs: this.cluster.clock.monotonicMs() + 2_000,
      traceId: 't',
      priority: 'write',
      principal: { kind: 'device', name: this.#user },
    };
  }
}

describe('over production nodes', () => {
  it('a dead node in the own zone costs no request: writes and reads go through another zone at once', () => {
    const session = new Session();
    session.transport.crash('a1');
    const beganMs = session.cluster.clock.monotonicMs();
    for (let film = 0; film < 20; film++) expect(session.write(`film-${film}`, ADD)).toBeUndefined();
    expect(session.list()).toHaveLength(20);
    expect(session.cluster.clock.monotonicMs() - beganMs).toBeLessThan(20 * 10);
  });

  it('a client finds the rows of stores that were put back to an earlier epoch', () => {
    const cluster = new TestCluster({ seed: 7, nodesPerZone: 2 });
    const { store } = clientOf(cluster);
    const row = Array.from({ length: 100 }, (_, i) => `user-${i}`).find((user) =>
      cluster.replicasOf(user).every((node) => node.endsWith('1')),
    )!;
    const list = () => cluster.begin(store.list({ ...favorites(row), limit: 10, level: 'QUORUM' }, cluster.context()));
    cluster.add(row, 'heat');
    cluster.advance(5_000);
    for (const node of cluster.nodes) cluster.shutDown(node);
    cluster.advance(1_000);
    const copies = new Map(cluster.nodes.map((node) => [node, cluster.snapshotDisk(node)]));
    for (const node of cluster.nodes) cluster.start(node);
    cluster.advance(5_000);
    for (const node of ['a1', 'b1', 'c1']) cluster.setWeight(node, 0);
    store.start();
    cluster.advance(10_000);
    expect(store.ring.ring!.reply).toMatchObject({ epoch: 7, members: [{ node: 'a2' }, { node: 'b2' }, { node: 'c2' }] });
    store.stop();

    for (const [node, copy] of copies) cluster.restoreDisk(node, copy, 'copy');
    for (const node of cluster.nodes) cluster.start(node);
    cluster.advance(60_000);
    expect(cluster.list(row)).toEqual(['heat']);
    store.start();
    cluster.advance(20_000);
    const listed = list();
    cluster.advance(1_000);
    store.stop();
    expect(listed.result.items.map(({ item }) => item)).toEqual(['heat']);
  });

  it('a film stays removed when a stalled COMMIT of its add, retried elsewhere, continues after the removal', () => {
    const session = new Session();
    const acknowledged = stallCommit(session, 'film-1', ADD);
    expect(acknowledged).toBeUndefined();
    expect(session.write('film-1', REMOVE)).toBeUndefined();
    expect(session.list()).toEqual([]);
    session.transport.goOn('a1');
    session.cluster.advance(5_000);
    expect(session.list()).toEqual([]);
    expect(['a1', 'b1', 'c1'].map((node) => session.cluster.locally(node, 'user-7'))).toEqual([[], [], []]);
  });

  it('a film stays added when a stalled removal, retried elsewhere, continues after the new add', () => {
    const session = new Session();
    expect(session.write('film-1', ADD)).toBeUndefined();
    expect(stallCommit(session, 'film-1', REMOVE)).toBeUndefined();
    expect(session.write('film-1', ADD)).toBeUndefined();
    session.transport.goOn('a1');
    session.cluster.advance(5_000);
    expect(session.list()).toEqual(['film-1']);
  });

  it.each([
    ['stays away when its attempt wakes, if the removal was told of it', true, []],
    ['would come back without: the schedule bites', false, ['film-1']],
  ] as const)('[F14] an add of unknown outcome, removed by its user, %s', (_, told, left) => {
    const session = new Session();
    // a1 is paused with the COMMIT unread in its socket. The other nodes never receive the COMMIT.
    session.transport.lose = (pattern) => {
      if (pattern !== 'store.commit') return null;
      session.transport.stop('a1');
      return session.sent().at(-1) === 'commit a1' ? null : false;
    };
    const failure = session.write('film-1', ADD)!;
    session.transport.lose = () => null;
    expect(failure).toMatchObject({ code: 'DEADLINE_EXCEEDED', pending: { item: 'film-1' } });
    expect(session.write('film-1', REMOVE, told ? failure.pending : undefined)).toBeUndefined();
    expect(session.list()).toEqual([]);
    session.transport.goOn('a1');
    session.cluster.advance(5_000);
    expect(session.list(), 'the COMMIT has expired').toEqual([]);
    // A node of an older release would execute it.
    session.cluster.commit('user-7', failure.pending!.delta, { via: 'a1' });
    session.cluster.advance(5_000);
    expect(session.list()).toEqual(left);
  });

  it('a value set through one zone is read through every other; two concurrent ones become one value in all zones', () => {
    const cluster = new TestCluster({ seed: 11 });
    const zones = ['zone-a', 'zone-b', 'zone-c'].map((zone) => clientOf(cluster, zone).store);
    const row = { table: 'bookmarks', row: 'user-7' };
    const context = (): CallContext => ({
      deadlineMs: cluster.clock.monotonicMs() + 2_000,
      traceId: 't',
      priority: 'write',
      principal: { kind: 'device', name: 'user-7' },
    });
    const begin = (zone: number, value: number) =>
      cluster.begin(
        zones[zone]!.write({ ...row, item: 'film-1', operation: { kind: 'add', value: Uint8Array.of(value) } }, context()),
      );
    const valueIn = (zone: number): number =>
      cluster.run(zones[zone]!.get({ ...row, items: ['film-1'] }, context())).items[0]!.value[0]!;
    cluster.skew('b1', 3_600_000);
    for (let value = 0; value < 30; value++) {
      const write = begin(value % 3, value);
      cluster.clock.runUntil(() => write.state !== 'waiting', 5_000);
      expect([write.state, ...zones.map((_, zone) => valueIn(zone))]).toEqual(['done', value, value, value]);
    }
    for (let round = 0; round < 20; round++) {
      const writes = [begin(0, 100), begin(round % 2 === 0 ? 1 : 2, 200)];
      cluster.clock.runUntil(() => writes.every(({ state }) => state === 'done'), 5_000);
      const value = valueIn(round % 3);
      expect([100, 200]).toContain(value);
      expect(zones.map((_, zone) => valueIn(zone))).toEqual([value, value, value]);
    }
  });

  it('a cancelled call is cancelled at the node that it asked, and at those that this node asked', () => {
    const cluster = new TestCluster({ seed: 3 });
    const { store } = clientOf(cluster);
    cluster.advance(5_000);
    cluster.network.hold = ({ kind, isReply }) => kind === 'digest' && isReply;
    const context: CallContext = {
      deadlineMs: cluster.clock.monotonicMs() + 2_000,
      traceId: 't',
      priority: 'read',
      principal: { kind: 'device', name: 'user-7' },
    };
    const calls = cluster.network.openCalls;
    const read = cluster.begin(store.get({ ...favorites('user-7'), items: ['film-1'], level: 'ALL' }, context));
    cluster.advance(3);
    expect([read.state, cluster.network.openCalls - calls]).toEqual(['waiting', 2]);
    read.cancel();
    cluster.advance(1);
    expect(cluster.network.openCalls - calls).toBe(0);
  });

  it('what a session was told of its list holds, now and later, whatever one node or the network does', () => {
    const told = { acknowledged: 0, uncertain: 0, refused: 0, reads: 0 };
    for (let seed = 1; seed <= 12; seed++) troubledSession(seed, told);
    // These counts confirm that the random runs covered each case.
    expect(told.acknowledged).toBeGreaterThan(300);
    expect(told.uncertain).toBeGreaterThan(10);
    expect(told.reads).toBeGreaterThan(100);
  });
});

/** Runs a session that writes and reads during faults. One node at a time is paused, crashes, or loses requests and responses. */
function troubledSession(seed: number, told: { acknowledged: number; uncertain: number; refused: number; reads: number }): void {
  const random = new SeededRandom(seed);
  const session = new Session({ seed });
  const { transport, cluster } = session;
  const isIn = new Map<string, boolean>();
  const pending = new Map<string, PendingWrite>();
  /** Clears the current fault. Null if there is no fault. */
  let mend = null as (() => void) | null;

  const check = (when: string): void => {
    const list = session.list();
    told.reads++;
    for (const [film, expected] of isIn)
      assert(
        list.includes(film) === expected,
        `seed ${seed}, ${when}: ${film} was ${expected ? 'added' : 'removed'}, and the list is ${list.join()}`,
      );
  };
  /** Injects a fault into one node or into the gateway's network. Returns a function that clears the fault. */
  const trouble = (node: string): (() => void) => {
    const how = random.pick(['stop', 'crash', 'lose', 'lose all commits'] as const);
    if (how === 'stop') {
      transport.stop(node);
      return () => transport.goOn(node);
    }
    if (how === 'crash') {
      transport.crash(node);
      return () => transport.start(node);
    }
    transport.lose =
      how === 'lose'
        ? () => (transport.log.at(-1)!.startsWith(node) ? random.pick([true, false, null]) : null)
        : (pattern) => (pattern === 'store.commit' ? random.pick([true, false, false]) : null);
    return () => (transport.lose = () => null);
  };

  for (let step = 0; step < 40; step++) {
    if (random.fraction() < 0.4) {
      mend?.();
      mend = mend === null ? trouble(random.pick(cluster.nodes)) : null;
    }
    const film = `film-${random.below(3)}`;
    const operation = random.pick([ADD, ADD, REMOVE]);
    const failure = session.write(film, operation, pending.get(film));
    if (failure === undefined) {
      told.acknowledged++;
      pending.delete(film);
      isIn.set(film, operation.kind === 'add');
    } else if (failure.pending !== undefined) {
      told.uncertain++;
      pending.set(film, failure.pending);
      isIn.delete(film);
    } else told.refused++;
    if (random.fraction() < 0.5) check(`step ${step}`);
    cluster.advance(random.below(300));
  }
  mend?.();
  cluster.advance(20_000);
  check('healed');
}

/** Makes a write that is prepared on a1. The node is then paused before the COMMIT arrives, so another node commits the write. */
function stallCommit(session: Session, item: string, operation: Operation): ReturnType<Session['write']> {
  session.transport.lose = (pattern) => {
    if (pattern === 'store.commit') session.transport.stop('a1');
    return null;
  };
  session.sent();
  const outcome = session.write(item, operation);
  session.transport.lose = () => null;
  expect(session.sent()).toEqual(expect.arrayContaining(['commit a1']));
  return outcome;
}
