import { throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { CassandraListStore, MemoryPartitions } from '@app/cassandra-store/testing';
import { TriptychError } from '@app/contracts';
import { type ListStore, readList, type UncertainBatch, type WriteFailure } from '@app/list-store';
import { MemoryListStore, updateOf } from '@app/list-store/testing';
import { addOf, testCluster } from '@app/store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { clientOf } from '../../store/store-client/testing/client-of-cluster.js';
import { sweepErasure } from './dated-sweep.js';
import { ErasedInBackup } from './erased-in-backup.js';
import { openErasures } from './erasure-records.js';
import { openErasureIn, openRowOf } from './erasure-rows.js';
import { rowsOfUser } from './list-registry.js';
import { FAVORITES, sessionWith, TestUser } from './testing/test-user.js';

const UNAVAILABLE = () => throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no quorum'));
const OLD_DATE = { writtenAtMs: 1_000 };

function onCluster(nodesPerZone = 1) {
  const cluster = testCluster({ seed: 1, zones: ['a', 'b', 'c'], nodesPerZone });
  const { store, clock, transport } = clientOf(cluster);
  const user = new TestUser({ store }, clock);
  // The first request activates the tables of declared lists.
  store.list({ table: 'user-sets', row: 'activation', limit: 1 }, user.context()).subscribe({ error: () => {} });
  cluster.advance(5_000);
  return { cluster, user, transport };
}

const cassandraOver = (partitions: MemoryPartitions, clock: SimClock, skewMs = 0): ListStore =>
  new CassandraListStore({
    partitions,
    clock: {
      wallMs: () => clock.wallMs() + skewMs,
      monotonicMs: () => clock.monotonicMs(),
      after: (ms, task) => clock.after(ms, task),
    },
    random: new SeededRandom(1 + Math.abs(skewMs)),
  });

function failureOf<Failure>(call: () => unknown): Failure {
  try {
    call();
  } catch (error) {
    return error as Failure;
  }
  throw new Error('the call succeeded');
}

describe.each<[string, () => TestUser]>([
  ['the built-in engine', () => onCluster().user],
  ['Cassandra', (clock = new SimClock()) => new TestUser({ store: cassandraOver(new MemoryPartitions(), clock) }, clock)],
])('an erasure on %s', (_, open) => {
  it("empties all of the user's rows and no others, and is recorded", () => {
    const user = open();
    user.fill('alien');
    const others = [
      { table: 'favorites', row: 'anna' },
      { table: 'user-sets', row: 'anna:hidden' },
    ];
    for (const key of others) user.add('brazil', key);
    expect(user.items()).toHaveLength(5);
    const { erasedAtMs } = user.erase();
    expect(user.items()).toEqual([]);
    expect(others.flatMap((key) => user.run(readList(user.store, key, user.context)))).toHaveLength(2);
    expect(user.erasures()).toEqual([{ user: 'ann', erasedAtMs, isOpen: true }]);
    expect(user.sweep()).toBe(0);
    expect(user.erasures()).toEqual([{ user: 'ann', erasedAtMs, isOpen: false }]);
  });

  it('is finished by a sweep after an interruption, and keeps what was added since', () => {
    const user = open();
    user.fill('alien');
    expect(() => user.erase({ ...user.store, clear: UNAVAILABLE })).toThrow('no quorum');
    user.add('brazil');
    user.sweep();
    expect(user.items()).toEqual(['brazil']);
    expect(user.erasures()).toMatchObject([{ user: 'ann', isOpen: false }]);
  });

  it('is finished by a sweep if an older release was interrupted', () => {
    const user = open();
    user.fill('alien');
    user.eraseAsOlderRelease(true);
    user.add('brazil');
    user.sweep();
    expect([user.items(), user.erasures()]).toMatchObject([['brazil'], [{ isOpen: false }]]);
  });

  it('is finished by a sweep if the bases of its rows do not fit into one value', () => {
    const user = open();
    for (let at = 0; at < 150; at++) user.add('alien', { table: 'user-sets', row: `ann:${'list'.repeat(8)}-${at}` });
    const clear: ListStore['clear'] = (request, context) =>
      request.row.endsWith('-0') ? UNAVAILABLE() : user.store.clear(request, context);
    expect(() => user.erase({ ...user.store, clear })).toThrow('no quorum');
    user.sweep();
    const left = user
      .run(rowsOfUser(user.store, 'ann', user.context))
      .flatMap((key) => user.run(readList(user.store, key, user.context)));
    expect(left).toEqual([]);
  });

  it("is later than the user's items and previous erasure, although the gateway's clock is behind", () => {
    const user = open();
    const { writtenAtMs } = user.add('alien').item!;
    const [first, second] = [1, 2].map(() => user.erase(user.store, undefined, -300_000).erasedAtMs);
    expect([first! > writtenAtMs, second! > first!]).toEqual([true, true]);
  });

  it('removes nothing before it is recorded', () => {
    const user = open();
    user.fill('alien');
    const write: ListStore['write'] = (request, context) =>
      request.row.startsWith('erasures.') ? UNAVAILABLE() : user.store.write(request, context);
    expect(() => user.erase({ ...user.store, write })).toThrow('no quorum');
    expect(user.items()).toHaveLength(5);
  });

  it('keeps films that a batch found present after an interrupted erasure', () => {
    const user = open();
    user.add('alien');
    user.add('brazil');
    user.clock.advance(2_000);
    expect(() => user.erase({ ...user.store, clear: UNAVAILABLE })).toThrow('no quorum');
    const add = ['alien', 'contact'].map((item) => ({ item, value: Buffer.of() }));
    const { results } = user.run(user.store.writeAll({ ...FAVORITES, add, remove: ['dune'] }, user.context()));
    expect(results.map(({ result }) => result)).toEqual(['added', 'added', 'absent']);
    user.sweep();
    expect(user.items().toSorted()).toEqual(['alien', 'contact']);
  });

  it('keeps new data of the same id, even with an old date, until the next erasure', () => {
    const user = open();
    user.fill('alien');
    user.erase();
    user.add('alien');
    user.add('brazil', OLD_DATE);
    user.run(user.store.addAll({ ...FAVORITES, items: [{ item: 'contact', value: Buffer.of(), ...OLD_DATE }] }, user.context()));
    user.sweep();
    expect(user.items()).toEqual(['alien', 'brazil', 'contact']);
    user.erase();
    expect(user.items()).toEqual([]);
  });
});

describe('an add that only a cut-off zone has, after an erasure by an older release', () => {
  function erasedDuringPartition() {
    const { cluster, user, transport } = onCluster();
    user.add('alien');
    const prepared = ['brazil', 'contact'].map((film) => cluster.prepare('ann', film, addOf(), { via: 'c1' }));
    cluster.advance(10);
    cluster.isolate('c1');
    for (const { result } of prepared) cluster.commit('ann', result.delta!, { via: 'c1', level: 'ONE' });
    cluster.advance(3_000);
    expect(cluster.locally('c1', 'ann')).toEqual(['alien', 'brazil', 'contact']);
    user.eraseAsOlderRelease();
    return { cluster, user, transport };
  }

  it('is removed once the zone is back, but a new add of the same film is not', () => {
    const { cluster, user } = erasedDuringPartition();
    user.add('contact');
    expect(user.sweep()).toBeGreaterThan(0);
    expect(user.erasures()).toMatchObject([{ isOpen: true }]);
    cluster.heal();
    user.sweep();
    expect(cluster.nodes.map((node) => cluster.locally(node, 'ann'))).toEqual([['contact'], ['contact'], ['contact']]);
    expect(user.erasures()).toMatchObject([{ isOpen: false }]);
  });

  it('is not removed if the user adds it again after it has surfaced', () => {
    const { cluster, user } = erasedDuringPartition();
    cluster.heal();
    cluster.advance(10_000);
    expect(user.run(readList(user.store, FAVORITES, user.context, 'ALL'))).toHaveLength(2);
    user.add('brazil');
    user.sweep();
    expect(user.items()).toEqual(['brazil']);
  });

  it('does not keep more than the latest erasure of a user open', () => {
    const { user } = erasedDuringPartition();
    user.erase();
    const { erasedAtMs } = user.erase();
    user.sweep();
    expect(user.run(openErasures(user.store, user.context))).toMatchObject([{ erasedAtMs }]);
  });

  it('makes an import for that user wait for the zone', () => {
    const { cluster, user } = erasedDuringPartition();
    expect(() => user.add('dune', OLD_DATE)).toThrow('ann was erased recently');
    cluster.heal();
    cluster.advance(10_000);
    user.add('dune', OLD_DATE);
    user.sweep();
    expect(user.items()).toEqual(['dune']);
  });
});

describe('an erasure while a zone is cut off', () => {
  it("removes the session's unacknowledged add, however late it arrives", () => {
    const { cluster, user } = onCluster();
    const prepared = cluster.prepare('ann', 'alien', addOf(), { via: 'c1' });
    cluster.advance(10);
    cluster.isolate('c1');
    user.erase(user.store, sessionWith(prepared.result.seen));
    cluster.heal();
    user.sweep();
    cluster.commit('ann', prepared.result.delta!, { via: 'c1' });
    cluster.advance(3_000);
    expect(cluster.nodes.map((node) => cluster.locally(node, 'ann'))).toEqual([[], [], []]);
  });

  it('stays open, and keeps a film that is added again at ONE in that zone', () => {
    const { cluster, user } = onCluster();
    user.add('alien');
    user.add('brazil');
    cluster.advance(100);
    cluster.isolate('c1');
    user.erase();
    cluster.add('ann', 'alien', { via: 'c1', level: 'ONE' });
    expect(user.sweep()).toBeGreaterThan(0);
    expect(user.erasures()).toMatchObject([{ isOpen: true }]);
    cluster.heal();
    user.sweep();
    expect(cluster.nodes.map((node) => cluster.locally(node, 'ann'))).toEqual([['alien'], ['alien'], ['alien']]);
  });

  it('does not delay an import', () => {
    const { cluster, user } = onCluster();
    cluster.isolate('c1');
    user.erase();
    user.add('dune', OLD_DATE);
    cluster.heal();
    user.sweep();
    expect(user.items()).toEqual(['dune']);
  });
});

describe('new data survives the sweep', () => {
  it('if the erasure went through a host whose gateway and node are five minutes ahead', () => {
    const { cluster, user } = onCluster();
    cluster.skew('a1', 300_000);
    user.erase(user.store, undefined, 300_000);
    cluster.add('ann', 'alien', { via: 'b1' });
    user.sweep();
    expect(user.items()).toEqual(['alien']);
  });

  it('of an older release, which ignores the bases', () => {
    const { user } = onCluster();
    user.erase(user.store, undefined, 300_000);
    user.add('alien', { writtenAtMs: 2 });
    const [item] = user.run(readList(user.store, openRowOf('ann'), user.context));
    const { bases: _, ...known } = JSON.parse(Buffer.from(item!.value).toString('utf8', 1));
    const erasure = openErasureIn({ ...item!, value: Buffer.from(`\u0001${JSON.stringify(known)}`) });
    user.run(sweepErasure({ store: user.store }, erasure, user.context));
    expect(user.items()).toEqual(['alien']);
  });

  it('if the erasure went through a node whose clock is a day ahead', () => {
    const { cluster, user } = onCluster();
    cluster.skew('a1', 86_400_000);
    user.erase();
    cluster.add('ann', 'alien', { via: 'b1' });
    user.sweep();
    expect(user.items()).toEqual(['alien']);
  });

  it('if it is added at once through any replica, and the nodes that dated the erasure are five seconds ahead', () => {
    const { cluster, user } = onCluster(6);
    const replicas = cluster.replicasOf('ann');
    for (const node of cluster.nodes) if (!replicas.includes(node)) cluster.skew(node, 5_000);
    user.erase();
    for (const via of replicas) cluster.add('ann', `via-${via}`, { via });
    user.sweep();
    expect(user.items()).toHaveLength(3);
  });

  it('on Cassandra, if it is added through a gateway whose clock is behind', () => {
    const [clock, partitions] = [new SimClock(), new MemoryPartitions()];
    const [user, behind] = [0, -5_000].map((skewMs) => new TestUser({ store: cassandraOver(partitions, clock, skewMs) }, clock));
    user!.add('alien');
    user!.erase();
    behind!.add('brazil');
    user!.sweep();
    expect(user!.items()).toEqual(['brazil']);
  });
});

describe('a retry token', () => {
  function inMemory() {
    const store = new MemoryListStore(new SimClock());
    return { store, user: new TestUser({ store }, store.clock as SimClock) };
  }
  const batch = { ...FAVORITES, add: [{ item: 'brazil', value: Buffer.of() }] };

  it('from before an erasure is rejected, however late it comes', () => {
    const { store, user } = inMemory();
    store.loseNextReply(false);
    const { pending } = failureOf<WriteFailure>(() => user.add('alien'));
    store.loseNextReply(false);
    const uncertain = failureOf<UncertainBatch>(() => user.run(user.store.writeAll(batch, user.context())));
    user.erase();
    user.sweep();
    user.clock.advance(86_400_000);
    expect(() => user.add('alien', { pending })).toThrow('the user was erased');
    expect(() => user.run(user.store.writeAll({ ...batch, pending: uncertain.pending }, user.context()))).toThrow('was erased');
    expect(user.items()).toEqual([]);
  });

  it('of an imported item is rejected after an erasure', () => {
    const { store, user } = inMemory();
    const dated = { writtenAtMs: user.clock.wallMs() - 1 };
    store.loseNextReply(false);
    const { pending } = failureOf<WriteFailure>(() => user.add('alien', dated));
    user.erase();
    user.sweep();
    expect(() => user.add('alien', { ...dated, pending })).toThrow('the user was erased');
    expect(user.items()).toEqual([]);
  });

  it('is rejected if the change is older than an erasure that its first attempt missed', () => {
    const { store, user } = inMemory();
    user.erase();
    user.clock.advance(600_000);
    store.loseNextReply(false);
    const { pending } = failureOf<WriteFailure>(() => user.add('alien'));
    store.loseNextReply(false);
    const uncertain = failureOf<UncertainBatch>(() => user.run(user.store.writeAll(batch, user.context())));
    const ageMs = 700_000;
    expect(() => user.add('alien', { pending, ageMs })).toThrow('the user was erased');
    expect(() => user.run(user.store.writeAll({ ...batch, pending: uncertain.pending, ageMs }, user.context()))).toThrow(
      'was erased',
    );
  });

  it('from well after an erasure works, and survives a failure of the check', () => {
    const { store, user } = inMemory();
    user.erase();
    user.clock.advance(61_000);
    store.loseNextReply(false);
    const { pending } = failureOf<WriteFailure>(() => user.add('alien'));
    store.failNext(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no quorum'));
    expect(failureOf(() => user.add('alien', { pending }))).toMatchObject({ code: 'STORE_WRITE_UNCERTAIN', pending });
    user.add('alien', { pending });
    store.loseNextReply(false);
    const uncertain = failureOf<UncertainBatch>(() => user.run(user.store.writeAll(batch, user.context())));
    user.run(user.store.writeAll({ ...batch, pending: uncertain.pending }, user.context()));
    expect(user.items()).toEqual(['alien', 'brazil']);
  });
});

it('an erasure that cannot be recorded for lack of room is rejected, and is not swept later', () => {
  const clock = new SimClock();
  const user = new TestUser({ store: new MemoryListStore(clock) }, clock);
  user.add('alien');
  const write: ListStore['write'] = (request, context) =>
    request.row.startsWith('erasures.')
      ? throwError(() => new TriptychError('LIST_FULL', 'full'))
      : user.store.write(request, context);
  expect(() => user.erase({ ...user.store, write })).toThrow('no room to record another erasure');
  user.sweep();
  expect(user.items()).toEqual(['alien']);
});

it('a backup that is later than an erasure but lacks its record keeps the newer items', () => {
  const cutoffAt = (atMs: number): number =>
    new ErasedInBackup({ rowsOf: () => [], items: () => [] }, atMs, [{ user: 'ann', erasedAtMs: 1_000 }]).cutoffOf('ann');
  expect([cutoffAt(500), cutoffAt(2_000), cutoffAt(600_000)]).toEqual([Infinity, Infinity, 1_000]);
});

it('a backup that lacks a later erasure of its own cluster keeps no items, whatever the clocks said', () => {
  const erasures = [{ user: 'ann', erasedAtMs: 1_000 }];
  expect(new ErasedInBackup({ rowsOf: () => [], items: () => [] }, 600_000, [], erasures).cutoffOf('ann')).toBe(Infinity);
});

it.each(['cluster', 'memory'])("an update does not save an item from an older release's erasure, in %s", (engine) => {
  const clock = new SimClock();
  const user = engine === 'cluster' ? onCluster().user : new TestUser({ store: new MemoryListStore(clock) }, clock);
  const notes = { table: 'user-maps', row: 'ann:notes' };
  const update = { ...notes, item: 'old', operation: updateOf({ a: 1 }) };
  user.add('old', notes);
  // The first update activates the format.
  user.store.write(update, user.context()).subscribe({ error: () => {} });
  user.clock.advance(5_000);
  user.eraseAsOlderRelease(true);
  user.add('new', notes);
  user.run(user.store.write(update, user.context()));
  user.sweep();
  expect([user.items(), user.erasures()]).toMatchObject([['new'], [{ isOpen: false }]]);
});
