/** Processes that wait for changes on simulated nodes. */
import { defer, EMPTY, NEVER, type Observable, of, tap, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { CircuitRegistry, hintsOf, ownCircuit, readOnHints, storeRead, storeWrite } from '@app/circuit';
import { PATTERNS, TriptychError, WAIT_ROWS_MAX, zoneId } from '@app/contracts';
import { favorites, type TestCluster, testCluster } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { defaultListStorePolicy } from './list-store-policy.js';
import { ReplicatedListStore } from './replicated-list-store.js';

const ROW = favorites('shared');
const POLL_MS = 2_000;

/** A process that keeps a copy of ROW. On the simulated network, a call to a node that has crashed just stays silent. */
class Process {
  readonly store: ReplicatedListStore;
  /** Such as "a1 store.wait". */
  readonly calls: string[] = [];
  readonly readsAtMs: number[] = [];
  /** The nodes that respond to a waiting call as 0.4.0 does. */
  old: readonly string[] = [];
  /** Replaces the network's outcome of a waiting call. */
  divert = (_node: string, outcome$: Observable<unknown>): Observable<unknown> => outcome$;
  items = '';

  constructor(
    readonly cluster: TestCluster,
    readonly name = 'gateway',
    seed = 1,
  ) {
    const { clock, network } = cluster;
    network.up(name, () => NEVER);
    this.store = new ReplicatedListStore({
      seeds: cluster.ring.members,
      nodeName: name,
      zone: zoneId('zone-a'),
      transport: {
        call: (to, pattern, payload, context): Observable<unknown> => {
          this.calls.push(`${to.node} ${pattern}`);
          const outcome$ = defer(() => network.call(name, to.node!, pattern, payload, context));
          if (pattern !== PATTERNS.wait) return outcome$;
          return this.old.includes(to.node!)
            ? throwError(() => new TriptychError('ROUTE_UNKNOWN', 'This process has no handler for the pattern.'))
            : this.divert(to.node!, outcome$);
        },
        isDown: (to) => !network.isUp(to.node!),
      },
      circuits: new CircuitRegistry({ 'store-read': storeRead, 'store-write': storeWrite }, (circuit, policy) =>
        ownCircuit(circuit, policy, clock),
      ),
      clock,
      random: new SeededRandom(seed),
      policy: defaultListStorePolicy,
    });
    this.store.start();
  }

  follow(): this {
    const { cluster, store } = this;
    readOnHints({ hints$: hintsOf(store, [ROW]), clock: cluster.clock, pollMs: POLL_MS }, () => {
      this.readsAtMs.push(cluster.clock.monotonicMs());
      return store
        .list({ ...ROW, limit: 500, level: 'QUORUM' }, cluster.context())
        .pipe(tap(({ items }) => (this.items = items.map(({ item }) => item).join(''))));
    }).subscribe();
    return this;
  }

  /** Returns how many calls of each kind the process makes in this time. */
  callsIn(durationMs: number): Record<string, number> {
    this.calls.length = 0;
    this.cluster.advance(durationMs);
    const kinds = Map.groupBy(this.calls, (call) => call.split('.')[1]!);
    return Object.fromEntries([...kinds].map(([kind, { length }]) => [kind, length]));
  }

  /** Returns how long the process takes to learn of an acknowledged add. */
  timeToLearn(item: string, via = 'b1'): number {
    const { cluster } = this;
    cluster.add(ROW.row, item, { level: 'QUORUM', via });
    const beganMs = cluster.clock.monotonicMs();
    cluster.clock.runUntil(() => this.items.includes(item), 60_000);
    return cluster.clock.monotonicMs() - beganMs;
  }
}

function following(options: Parameters<typeof testCluster>[0] = {}, old: readonly string[] = []) {
  const cluster = testCluster(options);
  const process = Object.assign(new Process(cluster), { old }).follow();
  cluster.advance(5_000);
  return { cluster, process };
}

describe('a row', () => {
  it('is read once for a change, and otherwise every 30 seconds', () => {
    const { process } = following();
    expect(process.callsIn(120_000)).toEqual({ list: 4, ring: 4, wait: 3 * 2 });
    process.readsAtMs.length = 0;
    expect(process.timeToLearn('a')).toBeLessThan(50);
    process.cluster.advance(5_000);
    expect(process.readsAtMs).toHaveLength(1);
  });

  it('is awaited only on its replicas, with one call on each for all subscribers', () => {
    const { cluster, process } = following({ nodesPerZone: 3 });
    for (let count = 0; count < 5; count++) process.follow();
    process.callsIn(60_000);
    const waits = process.calls.filter((call) => call.endsWith(PATTERNS.wait)).map((call) => call.split(' ')[0]!);
    expect(waits.toSorted()).toEqual(cluster.replicasOf(ROW.row).toSorted());
  });

  it('is read again once the waiting has begun, so that no change falls in between', () => {
    const cluster = testCluster();
    const process = new Process(cluster);
    cluster.advance(1_000);
    const hints: boolean[] = [];
    const subscription = process.store.hints([ROW]).subscribe((isWaiting) => hints.push(isWaiting));
    expect(hints).toEqual([]);
    cluster.advance(1_000);
    expect(hints).toEqual([true]);
    subscription.unsubscribe();
    cluster.advance(1_000);
    expect(process.callsIn(120_000)).toEqual({ ring: 24 });
  });

  it('that changes all the time is read at most five times a second, and its last change is not lost', () => {
    const { cluster, process } = following();
    process.readsAtMs.length = 0;
    const beganMs = cluster.clock.monotonicMs();
    for (let at = 0; at < 100; at++) {
      cluster.add(ROW.row, `item-${at}`);
      cluster.advance(20);
    }
    expect(process.readsAtMs.length).toBeLessThanOrEqual(1 + (cluster.clock.monotonicMs() - beganMs) / 200);
    expect(process.timeToLearn('last')).toBeLessThan(450);
  });

  it.each(['a', 'b', 'c'].flatMap((zone) => (['crash', 'stop', 'isolate'] as const).map((fault) => ({ zone, fault }))))(
    'is hinted promptly right after a $fault of zone $zone',
    ({ zone, fault }) => {
      const { cluster, process } = following();
      cluster[fault](`${zone}1`);
      expect(process.timeToLearn('a', zone === 'b' ? 'c1' : 'b1')).toBeLessThan(300);
    },
  );

  it('is read again when a write reaches a quorum long after its first hint', () => {
    const { cluster, process } = following();
    for (const other of ['a1', 'b1']) {
      cluster.network.stall('c1', other);
      cluster.network.stall(other, 'c1');
    }
    process.readsAtMs.length = 0;
    cluster.add(ROW.row, 'a', { level: 'ONE', via: 'c1' });
    cluster.advance(1_000);
    expect([process.readsAtMs.length, process.items]).toEqual([1, '']);
    cluster.heal();
    cluster.advance(300);
    expect(process.items).toBe('a');
  });

  it('is read again if only the first digest of a replica shows a change', () => {
    const cluster = testCluster();
    const process = new Process(cluster);
    let mayConnect = false;
    process.divert = (node, outcome$) =>
      node !== 'c1' || mayConnect ? outcome$ : throwError(() => new TriptychError('WIRE_UNREACHABLE', 'not yet'));
    process.follow();
    cluster.advance(5_000);
    // The write reaches b1, whose hint is lost, and c1.
    cluster.network.stall('b1', process.name);
    for (const other of ['b1', 'c1']) cluster.network.stall(other, 'a1');
    cluster.add(ROW.row, 'a', { level: 'QUORUM', via: 'c1' });
    process.readsAtMs.length = 0;
    mayConnect = true;
    cluster.advance(6_000);
    expect(process.readsAtMs).not.toEqual([]);
  });

  it.each<[string, Observable<unknown>]>([
    ['nothing', EMPTY],
    ['null', of(null)],
    ['no digests', of({ epoch: 1, areQuiet: [], woken: 1 })],
    ['no epoch', of({ digests: ['abc'], areQuiet: [], woken: 1 })],
    ['no count', of({ epoch: 1, digests: ['abc'], areQuiet: [] })],
  ])('is polled while its replicas respond with %s', (_, outcome$) => {
    const { cluster, process } = following();
    process.divert = () => outcome$;
    process.timeToLearn('a');
    cluster.advance(10_000);
    const { list, wait } = process.callsIn(20_000);
    expect(list).toBeGreaterThanOrEqual(20_000 / POLL_MS - 1);
    expect(wait).toBeLessThan(40);
  });

  it('is polled while its replicas drain, and hinted again when they are back', () => {
    const { cluster, process } = following();
    for (const node of ['b1', 'c1']) cluster.node(node).endWatches();
    cluster.advance(1_000);
    expect(process.callsIn(20_000)).toMatchObject({ list: 20_000 / POLL_MS, ring: 4 });
    for (const node of ['b1', 'c1']) cluster.restart(node);
    cluster.advance(10_000);
    expect(process.callsIn(20_000)['list'] ?? 0).toBeLessThanOrEqual(1);
    expect(process.timeToLearn('a')).toBeLessThan(50);
  });

  it('is polled beside nodes of 0.4.0, which are rarely asked, and whose circuits stay closed', () => {
    const { cluster, process } = following({}, ['a1', 'b1']);
    const { list, wait } = process.callsIn(60_000);
    expect(list).toBeGreaterThanOrEqual(60_000 / POLL_MS - 1);
    expect(wait).toBeLessThanOrEqual(2 * 2 + 1);
    expect(process.store.health.statusOf(cluster.ring.members[0]!, ['store-read', 'store-write'])).toBe('good');
    process.old = ['a1'];
    cluster.advance(40_000);
    expect(process.callsIn(30_000)['list']).toBe(1);
  });

  it('is still hinted if another subscriber names invalid or too many rows', () => {
    const { process } = following();
    const hints: boolean[] = [];
    for (const rows of [[favorites('')], Array.from({ length: WAIT_ROWS_MAX }, (_, at) => favorites(`user-${at}`))])
      process.store.hints(rows).subscribe((isWaiting) => hints.push(isWaiting));
    process.cluster.advance(1_000);
    expect(process.timeToLearn('a')).toBeLessThan(50);
    expect(hints).toEqual([]);
  });

  it('that wakes many processes is read by them over a longer time', () => {
    const cluster = testCluster();
    const processes = Array.from({ length: 200 }, (_, at) => new Process(cluster, `gateway-${at}`, at + 1).follow());
    cluster.advance(5_000);
    for (const { readsAtMs } of processes) readsAtMs.length = 0;
    cluster.add(ROW.row, 'a');
    cluster.advance(1_000);
    expect(processes.filter(({ items }) => items !== 'a')).toEqual([]);
    const bySlice = Map.groupBy(
      processes.flatMap(({ readsAtMs }) => readsAtMs),
      (atMs) => Math.floor(atMs / 20),
    );
    expect(Math.max(...[...bySlice.values()].map(({ length }) => length))).toBeLessThan(20);
  });
});

describe('the ring', () => {
  it('is fetched right after each epoch, and the waiting moves to the new replicas', () => {
    const { cluster, process } = following();
    const added = ['a1', 'b1'].map((node) => cluster.replaceNode(node));
    cluster.advance(300);
    expect(process.store.ring.ring!.reply.epoch).toBe(cluster.membership.epoch);
    cluster.advance(5_000);
    cluster.stop('c1');
    expect(process.timeToLearn('a', added[0])).toBeLessThan(300);
  });

  it('is polled every 5 seconds while a member is down, because the member may have moved', () => {
    const { cluster, process } = following();
    cluster.crash('c1');
    cluster.advance(5_000);
    expect(process.callsIn(30_000)['ring']).toBeGreaterThanOrEqual(5);
  });
});

it('a store that has stopped makes no more calls', () => {
  const cluster = testCluster();
  const process = new Process(cluster);
  const hints: boolean[] = [];
  process.store.hints([ROW]).subscribe((isWaiting) => hints.push(isWaiting));
  cluster.advance(1_000);
  process.store.stop();
  expect([process.callsIn(120_000), hints]).toEqual([{}, [true, false]]);
});
