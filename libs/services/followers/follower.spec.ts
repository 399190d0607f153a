/** Followers on simulated nodes of the built-in engine. The rules are those of libs/services/followers/README.md. */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { map, NEVER, Observable, of, Subject, tap, throwError } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { STORED_TABLES, PATTERNS, progressRow, TriptychError } from '@app/contracts';
import { encodeProgress, type ListStore, progressPrefix, readList, type TableScan } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { ProcessClock, testCluster } from '@app/store/testing';
import { clientOf } from '@app/store-client/testing';
import { SeededRandom, SimClock } from '@app/time';
import { pause, withDeadline } from '@app/circuit';
import { CassandraListStore, MemoryPartitions } from '@app/cassandra-store/testing';
import { context as background, SimulatedMigration } from '../../engines/migration/testing/simulated-migration.js';
import { Follower, type FollowerSource } from './follower.js';
import { ScanFeed } from './scan-feed.js';
import { ScannedLags } from './scanned-lags.js';

const OWNERS = Array.from({ length: 40 }, (_, at) => `user-${at}`);
const keyOf = (owner: string) => ({ table: 'user-sets', row: `${owner}:wishes` });
const ADD = { kind: 'add', value: new Uint8Array(0) } as const;

class Scene {
  readonly cluster = testCluster({
    tablesOf: () => STORED_TABLES.map((table) => ({ ...table, addedLater: false, activatedByUse: false })),
  });
  readonly client = clientOf(this.cluster);
  readonly mirror = new Map<string, string>();
  readonly calls: string[] = [];
  /** What the last call for each owner was given. */
  readonly handed = new Map<string, string>();
  readonly failedOwners = new Set<string | undefined>();
  readonly #random = new SeededRandom(1);
  source: FollowerSource & { readonly store: ListStore } = { store: this.client.store, feed: this.client.store.changes };
  /** The store of a migration that is not serving. */
  standby: FollowerSource | undefined;
  /** The nodes whose journals cannot be read. */
  unread: readonly string[] = [];
  /** Added to the time that the nodes tell. */
  laterMs = 0;
  /** The schema that each owner's values need, if not every schema fits. */
  readonly schemas = new Map<string, string>();

  constructor() {
    const { transport } = this.client;
    const call = transport.call.bind(transport);
    transport.call = (to, pattern, ...rest) =>
      pattern === PATTERNS.journal && this.unread.includes(to.node!)
        ? throwError(() => new TriptychError('ROUTE_UNKNOWN', 'an old node'))
        : call(to, pattern, ...rest);
    const { retention } = this.client.store;
    const clocks = retention.clocks.bind(retention);
    retention.clocks = (context) =>
      clocks(context).map((probe) => ({ ...probe, wallMs$: probe.wallMs$.pipe(map((wallMs) => wallMs + this.laterMs)) }));
    for (const owner of OWNERS) this.add(owner, 'a');
  }

  add(owner: string, item: string): void {
    this.cluster.run(this.source.store.write({ ...keyOf(owner), item, operation: ADD }, this.cluster.context()));
  }

  /** @param gate emits when a call takes effect */
  follow(gate: (owner: string) => Observable<unknown> = () => of(null), { name = 'mirror', schema = '', skewMs = 0 } = {}) {
    const clock = new ProcessClock(this.cluster.clock.at(() => skewMs));
    const follower = new Follower<string>({
      name,
      schema,
      application: null,
      list: { table: 'user-sets', suffix: ':wishes' },
      source: () => this.source,
      standby: () => this.standby,
      read: (owner, onUnreadable) =>
        readList(this.source.store, keyOf(owner), () => this.cluster.context()).pipe(
          map((items) => {
            if ((this.schemas.get(owner) ?? schema) === schema) return items.map(({ item }) => item).join('');
            onUnreadable();
            return 'null';
          }),
        ),
      handle: (owner, items) => {
        this.calls.push(owner);
        this.handed.set(owner, items);
        return gate(owner).pipe(tap(() => this.mirror.set(owner, items)));
      },
      knownOwners: () => of([...this.mirror.keys()]),
      onFailure: (_, owner) => this.failedOwners.add(owner),
      clock,
      random: this.#random,
    });
    follower.start();
    return { follower, clock };
  }

  /** Returns the calls since the last use, sorted. */
  after(durationMs: number): string[] {
    this.cluster.advance(durationMs);
    return this.calls.splice(0).sort();
  }

  /** Adds an item for every owner, and returns how long the mirror takes to show them all. */
  timeToMirror(item: string): number {
    const { clock } = this.cluster;
    const beganMs = clock.monotonicMs();
    for (const owner of OWNERS) this.add(owner, item);
    clock.runUntil(() => OWNERS.every((owner) => this.mirror.get(owner)!.endsWith(item)), 100_000);
    return clock.monotonicMs() - beganMs;
  }

  get lagMs(): number {
    return this.cluster.node('a1').stats().followers[0]!.lagMs;
  }
}

function following(gate?: Parameters<Scene['follow']>[0]) {
  const scene = new Scene();
  const first = scene.follow(gate);
  expect(scene.after(5_000)).toEqual(OWNERS.toSorted());
  return { scene, cluster: scene.cluster, first };
}

it('delivers every owner once, and then only the changes of its list, also without a zone', () => {
  const { scene, cluster } = following();
  scene.client.transport.crash('c1');
  scene.add('ann', 'a');
  for (const row of ['bob:other', 'bob@wishes'])
    cluster.run(scene.client.store.write({ table: 'user-sets', row, item: 'a', operation: ADD }, cluster.context()));
  expect(scene.after(500)).toEqual(['ann']);
  cluster.run(scene.client.store.clear(keyOf('ann'), cluster.context()));
  scene.after(3_000);
  expect(scene.mirror.get('ann')).toBe('');
  expect(scene.lagMs).toBeLessThan(1_000);
});

describe('a quiet follower', () => {
  function quiet(gate?: Parameters<Scene['follow']>[0]) {
    const { scene, first } = following(gate);
    const { store, transport } = scene.client;
    store.start();
    scene.after(5_000);
    /** Returns the number of reads of a node's journal. */
    const readsIn = (durationMs: number): number => {
      transport.log.length = 0;
      scene.after(durationMs);
      return transport.log.filter((call) => call === `a1 ${PATTERNS.journal}`).length;
    };
    return { scene, first, transport, readsIn };
  }

  it('rarely reads the journals, has no lag, and delivers a change sooner than a poll would', () => {
    const { scene, readsIn } = quiet();
    expect(readsIn(60_000)).toBeLessThanOrEqual(6);
    for (let step = 0; step < 120; step++) {
      scene.after(100);
      expect(scene.lagMs).toBeLessThan(300);
    }
    scene.after(4_000);
    scene.add('ann', 'a');
    expect(scene.after(50)).toEqual(['ann']);
    expect(scene.lagMs).toBeLessThan(300);
  });

  it('has a lag from the change that it cannot deliver', () => {
    const { scene } = quiet((owner) => (owner === 'ann' ? NEVER : of(null)));
    scene.add('ann', 'a');
    scene.after(8_000);
    expect(scene.lagMs).toBeGreaterThan(7_900);
    expect(scene.lagMs).toBeLessThan(8_300);
  });

  it('has a lag from the time when it stops', () => {
    const { scene, first } = quiet();
    first.follower.stop().subscribe();
    scene.after(8_000);
    expect(scene.lagMs).toBeGreaterThan(7_500);
  });

  it('has a lag soon after it freezes, although its calls stay open', () => {
    const { scene, transport } = quiet();
    const call = transport.call.bind(transport);
    let isFrozen = false;
    transport.call = (...request) =>
      new Observable((caller) => {
        if (isFrozen) return;
        const subscription = call(...request).subscribe({
          next: (reply) => caller.next(reply),
          error: (error: unknown) => caller.error(error),
          complete: () => caller.complete(),
        });
        return () => {
          if (!isFrozen) subscription.unsubscribe();
        };
      });
    scene.after(12_000);
    isFrozen = true;
    scene.after(30_000);
    expect(scene.lagMs).toBeGreaterThanOrEqual(15_000);
  });

  it('delivers promptly while a node is frozen, and polls while one is down', () => {
    const { scene, transport, readsIn } = quiet();
    const call = transport.call.bind(transport);
    transport.call = (to, pattern, payload, context) =>
      withDeadline(scene.cluster.clock, context.deadlineMs)(call(to, pattern, payload, context));
    transport.stop('c1');
    scene.add('ann', 'a');
    // A read waits for the frozen node, with or without hints.
    expect(scene.after(2_300)).toEqual(['ann']);
    transport.crash('c1');
    scene.after(3_000);
    expect(readsIn(2_000)).toBeGreaterThanOrEqual(9);
    transport.start('c1');
    scene.after(20_000);
    expect(readsIn(10_000)).toBeLessThanOrEqual(1);
  });
});

it('[F43] a rolling restart repeats no unchanged owner', () => {
  const { scene, cluster } = following();
  for (const node of cluster.nodes) {
    scene.client.transport.crash(node);
    scene.add(node, 'a');
    scene.client.transport.start(node);
    expect(new Set(scene.after(5_000))).toEqual(new Set([node]));
  }
});

it('[F42] finds the changes that every journal has lost', () => {
  const { scene, cluster } = following();
  scene.unread = cluster.nodes;
  scene.add('ann', 'a');
  for (const node of cluster.nodes) cluster.restart(node);
  scene.unread = [];
  scene.after(8_000);
  expect(scene.mirror.get('ann')).toBe('a');
});

it('[F43] delivers a write that only one replica has reported, before a quorum had it', () => {
  const { scene, cluster } = following();
  const { store } = scene.client;
  scene.unread = ['b1', 'c1'];
  const list = store.list.bind(store);
  const missing = vi
    .spyOn(store, 'list')
    .mockImplementation((request, context) => list({ ...request, row: request.row.replace(/^ann/, 'none') }, context));
  scene.add('ann', 'a');
  expect([scene.after(1_000), scene.mirror.get('ann')]).toEqual([['ann'], '']);
  missing.mockRestore();
  // As a known owner, she would be delivered without the scan.
  scene.mirror.delete('ann');
  for (const node of scene.unread) cluster.restart(node);
  scene.after(2_000);
  expect(scene.lagMs).toBeGreaterThan(2_000);
  scene.unread = [];
  scene.after(3_000);
  expect(scene.mirror.get('ann')).toBe('a');
});

it('[F45] processes share the owners, and hand them over without a new pass', () => {
  const { scene, first } = following();
  const second = vi.fn<() => Observable<null>>(() => of(null));
  scene.follow(second);
  scene.after(28_000);
  // The newcomer must not begin before the holder has let go.
  first.clock.stop();
  for (const owner of OWNERS) scene.add(owner, 'b');
  expect(scene.after(4_500)).toEqual([]);
  first.clock.goOn();
  scene.after(5_000);
  second.mockClear();
  for (const owner of OWNERS) scene.add(owner, 'c');
  scene.after(1_000);
  expect(second.mock.calls.length).toBeGreaterThan(10);
  expect(second.mock.calls.length).toBeLessThan(30);
  first.follower.stop().subscribe();
  expect(scene.after(3_000)).toEqual([]);
  for (const owner of OWNERS) scene.add(owner, 'd');
  scene.after(500);
  expect(new Set(scene.mirror.values())).toEqual(new Set(['abcd']));
  expect(scene.after(62_000)).toEqual([]);
});

it('[F45] a crash loop disturbs nobody', () => {
  const { scene } = following();
  const looping = vi.fn<() => Observable<null>>(() => of(null));
  for (const [item, livesMs] of Object.entries({ b: 1_000, c: 4_000, d: 25_000 })) {
    const { clock } = scene.follow(looping);
    scene.after(livesMs);
    clock.kill();
    expect(scene.timeToMirror(item)).toBeLessThan(1_000);
  }
  expect(looping).not.toHaveBeenCalled();
});

it("[F45] a replica's wrong clock neither removes progress nor starts a resync", () => {
  const { scene, first } = following();
  first.follower.stop().subscribe();
  scene.mirror.clear();
  scene.follow(undefined, { name: 'other', skewMs: 25 * 3_600_000 });
  expect(scene.after(20_000)).toHaveLength(OWNERS.length);
  scene.follow(undefined, { skewMs: 25 * 3_600_000 });
  expect(scene.after(6_000)).toEqual([]);
});

/** Returns a handler whose calls take effect after a delay, even if the process has died or unsubscribed by then. */
const remoteWrites =
  (scene: Scene, delayMs: () => number) =>
  (owner: string): Observable<unknown> => {
    const done$ = new Subject<null>();
    const items = scene.handed.get(owner)!;
    scene.cluster.clock.after(delayMs(), () => {
      scene.mirror.set(owner, items);
      done$.complete();
    });
    return done$;
  };

function followingSlowly(delayMs: number) {
  const scene = new Scene();
  let isSlow = false;
  const first = scene.follow(remoteWrites(scene, () => (isSlow ? delayMs : 0)));
  scene.after(5_000);
  isSlow = true;
  scene.follow();
  scene.add('ann', 'a');
  scene.after(500);
  scene.add('ann', 'b');
  return { scene, first };
}

it('[F45] a holder that stops keeps the lease of a part until its calls have ended, and hands the others over at once', () => {
  const { scene, first } = followingSlowly(19_000);
  const stopping = first.follower.stop().subscribe();
  for (const owner of OWNERS) scene.add(owner, 'b');
  const early = scene.after(4_000);
  expect(early.length).toBeGreaterThan(OWNERS.length / 2);
  expect([early.includes('ann'), scene.after(14_000), stopping.closed]).toEqual([false, [], false]);
  scene.after(3_000);
  expect([new Set(scene.mirror.values()), stopping.closed]).toEqual([new Set(['ab']), true]);
});

it('[F45] a holder waits for its calls before it yields a part to a newcomer', () => {
  const scene = new Scene();
  let isSlow = false;
  scene.follow(remoteWrites(scene, () => (isSlow ? 11_000 : 0)));
  scene.after(1_000);
  scene.follow();
  scene.after(24_000);
  isSlow = true;
  for (const owner of OWNERS) scene.add(owner, 'b');
  scene.after(2_000);
  for (const owner of OWNERS) scene.add(owner, 'c');
  expect(scene.after(8_000)).toEqual([]);
  scene.after(16_000);
  expect(new Set(scene.mirror.values())).toEqual(new Set(['abc']));
});

it.each(['stops', 'dies'])('[F46] a successor corrects the late call of a holder that %s', (end) => {
  const { scene, first } = followingSlowly(50_000);
  const stopping = end === 'stops' ? first.follower.stop().subscribe() : null;
  if (stopping === null) first.clock.kill();
  scene.after(20_100);
  expect(stopping?.closed).not.toBe(false);
  scene.after(2_000);
  expect(scene.mirror.get('ann')).toBe('ab');
  scene.after(30_000);
  expect(scene.mirror.get('ann')).toBe('a');
  expect([scene.after(32_000), scene.mirror.get('ann')]).toEqual([['ann'], 'ab']);
});

it('[F46] a successor that never saw the claim corrects the first call of a holder that died', () => {
  const { scene, cluster, first } = following();
  first.follower.stop().subscribe();
  scene.after(500);
  scene.add('ann', 'a');
  const second = scene.follow(() => NEVER);
  cluster.clock.runUntil(() => scene.calls.includes('ann'), 5_000);
  second.clock.kill();
  expect(scene.after(20_000)).toEqual(['ann']);
  // As a process does that has seen the claim expire, but is assigned other parts.
  const { store } = scene.source;
  const row = progressRow('wishes', null);
  const claims = cluster.run(readList(store, row, () => cluster.context())).filter(({ item }) => item.includes('.member.'));
  for (const { item } of claims) cluster.run(store.write({ ...row, item, operation: { kind: 'remove' } }, cluster.context()));
  scene.follow();
  expect(scene.after(3_000)).toEqual(['ann']);
  scene.mirror.set('ann', 'overwritten late');
  scene.after(60_000);
  expect(scene.mirror.get('ann')).toBe('a');
});

it('[F44] [F46] a successor that stops before its repeat leaves the repeat to the next', () => {
  const scene = new Scene();
  const first = scene.follow((owner) => (owner === 'ann' ? NEVER : of(null)));
  scene.add('ann', 'a');
  scene.after(3_000);
  first.clock.kill();
  const second = scene.follow();
  scene.after(25_000);
  second.follower.stop().subscribe();
  scene.after(500);
  scene.follow();
  scene.after(3_000);
  scene.mirror.set('ann', 'overwritten late');
  scene.after(60_000);
  expect(scene.mirror.get('ann')).toBe('a');
});

it('a healthy replica takes over from one whose handler always fails, which gets a share again once it is repaired', () => {
  const scene = new Scene();
  let isBroken = false;
  const broken = vi.fn<() => Observable<null>>(() => (isBroken ? throwError(() => 'down') : of(null)));
  scene.follow(broken);
  scene.follow();
  scene.after(5_000);
  isBroken = true;
  expect(scene.timeToMirror('b')).toBeLessThan(20_000);
  expect(scene.timeToMirror('c')).toBeLessThan(1_000);
  isBroken = false;
  broken.mockClear();
  scene.after(305_000);
  scene.timeToMirror('d');
  expect(broken.mock.calls.length).toBeGreaterThan(10);
});

it('an owner that fails in every replica makes none of them yield', () => {
  const scene = new Scene();
  const gates = [0, 1].map(() =>
    vi.fn<(owner: string) => Observable<null>>((owner) => (owner === 'ann' ? throwError(() => 'rejected') : of(null))),
  );
  for (const gate of gates) scene.follow(gate);
  scene.after(5_000);
  scene.add('ann', 'a');
  scene.after(1_000);
  scene.timeToMirror('b');
  scene.after(40_000);
  expect(gates.filter((gate) => gate.mock.calls.some(([owner]) => owner === 'ann'))).toHaveLength(1);
});

it('[F48] a part with an unreadable value is delivered again when the schema changes, until that has succeeded', () => {
  const { scene, first } = following();
  scene.schemas.set('user-7', 'new');
  scene.add('user-7', 'b');
  expect([scene.after(3_000), scene.mirror.get('user-7')]).toEqual([['user-7'], 'null']);
  let running = first;
  const restart = (schema: string, gate?: () => Observable<never>): string[] => {
    running.follower.stop().subscribe();
    scene.after(500);
    running = scene.follow(gate, { schema });
    return scene.after(8_000);
  };
  expect(restart('')).toEqual([]);
  expect(restart('new', () => throwError(() => 'down'))).toContain('user-7');
  expect(restart('new').length).toBeLessThan(OWNERS.length / 2);
  expect(scene.mirror.get('user-7')).toBe('ab');
  expect(restart('newer')).toEqual([]);
});

it.each([
  ['fails', throwError(() => new Error('rejected'))],
  ['hangs', NEVER],
])('[F44] an owner whose handler %s blocks no other, shows as lag, and survives a crash', (_, outcome$) => {
  const { scene, first } = following((owner) => (owner === 'ann' ? outcome$ : of(null)));
  for (const owner of ['ann', ...OWNERS]) scene.add(owner, 'b');
  expect(scene.after(10_000).filter((owner) => owner === 'ann').length).toBeLessThan(8);
  expect(new Set(scene.mirror.values())).toEqual(new Set(['ab']));
  expect(scene.lagMs).toBeGreaterThan(10_000);
  first.clock.stop();
  scene.follow();
  scene.after(20_000);
  expect(scene.mirror.get('ann')).toBe('b');
  expect(scene.lagMs).toBeLessThan(1_000);
});

it.each(['complete', 'error'] as const)('[F46] a paused process corrects its late delivery that ends with %s', (end) => {
  const late$ = new Subject<null>();
  const gates = [late$];
  const { scene, first } = following((owner) => (owner === 'ann' && gates.pop()) || of(null));
  scene.add('ann', 'a');
  scene.after(500);
  first.clock.stop();
  scene.follow();
  scene.add('ann', 'b');
  scene.after(25_000);
  expect(scene.mirror.get('ann')).toBe('ab');
  late$.next(null);
  expect(scene.mirror.get('ann')).toBe('a');
  late$[end](new Error('timed out'));
  first.clock.goOn();
  scene.after(1_000);
  expect(scene.mirror.get('ann')).toBe('ab');
});

it('[F47] in a restored cluster, it ignores the old progress and clears the owners that are gone', () => {
  const { scene } = following();
  scene.mirror.set('later-than-the-backup', 'a');
  vi.spyOn(scene.source.feed, 'storeId').mockReturnValue('restored');
  expect(new Set(scene.after(5_000)).size).toBe(OWNERS.length + 1);
  expect(scene.mirror.get('later-than-the-backup')).toBe('');
});

it('[F47] does so too if the restored cluster has the same id, even after a crash in between', () => {
  const { scene, cluster, first } = following((owner) => (owner === 'later' ? NEVER : of(null)));
  scene.mirror.set('later', 'a');
  scene.unread = cluster.nodes;
  for (const node of cluster.nodes) cluster.restart(node);
  scene.unread = [];
  scene.after(8_000);
  first.clock.stop();
  scene.follow();
  scene.after(20_000);
  expect(scene.mirror.get('later')).toBe('');
});

it('[F46] [F47] a successor repeats the known owners of a holder that died while it delivered them', () => {
  const scene = new Scene();
  scene.mirror.set('later', 'a');
  const first = scene.follow((owner) => (owner === 'later' ? NEVER : of(null)));
  scene.after(3_000);
  first.clock.kill();
  let isDown = false;
  const second = scene.follow((owner) => (isDown && owner === 'later' ? throwError(() => 'down') : of(null)));
  scene.after(25_000);
  scene.mirror.set('later', 'overwritten late');
  isDown = true;
  expect(scene.after(60_000)).toContain('later');
  second.follower.stop().subscribe();
  scene.follow();
  scene.after(3_000);
  expect(scene.mirror.get('later')).toBe('');
});

it('[F48] corrects the late delivery of a dead process within a day, however often its successors restart', () => {
  const { scene, first } = following();
  scene.mirror.set('user-7', 'outdated');
  first.follower.stop().subscribe();
  scene.laterMs = 23 * 3_600_000;
  scene.follow();
  expect(scene.after(3_000)).toEqual([]);
  scene.laterMs += 3_600_000;
  expect(scene.after(50_000)).toEqual(OWNERS.toSorted());
  expect(scene.mirror.get('user-7')).toBe('a');
});

it.each(['user-7', 'without-a-row'])('[F48] a successor repeats a resync that has not delivered %s', (stale) => {
  const { scene, first } = following();
  first.follower.stop().subscribe();
  scene.mirror.set(stale, 'outdated');
  scene.laterMs = 24 * 3_600_000;
  const second = scene.follow((owner) => (owner === stale ? throwError(() => 'down') : of(null)));
  expect(scene.after(8_000)).toContain(stale);
  second.follower.stop().subscribe();
  scene.follow();
  expect(scene.after(8_000).length).toBeLessThan(OWNERS.length / 2);
  expect(scene.mirror.get(stale)).not.toBe('outdated');
});

it('[F48] delivers every owner a minute after it has taken over from 0.4.0', () => {
  const { scene, cluster, first } = following();
  const [{ store }, row] = [scene.source, progressRow('wishes', null)];
  first.follower.stop().subscribe();
  scene.after(500);
  for (const { item, value } of cluster.run(readList(store, row, () => cluster.context()))) {
    const { position, resyncedAtMs } = JSON.parse(inflateRawSync(value).toString());
    const operation = { kind: 'add', value: deflateRawSync(JSON.stringify({ position, resyncedAtMs })) } as const;
    cluster.run(store.write({ ...row, item, operation }, cluster.context()));
  }
  scene.follow();
  expect([scene.after(59_000), scene.after(8_000)]).toEqual([[], OWNERS.toSorted()]);
});

it('[F44] a change during a call causes another', () => {
  const { scene } = followingSlowly(1_000);
  scene.after(2_000);
  expect(scene.mirror.get('ann')).toBe('ab');
});

it('retries a call that does not end, and corrects it if it ends after all', () => {
  const late$ = new Subject<null>();
  const gates = [late$];
  const { scene } = following((owner) => (owner === 'ann' && gates.pop()) || of(null));
  scene.add('ann', 'a');
  scene.after(500);
  scene.add('ann', 'b');
  scene.after(62_000);
  expect(scene.mirror.get('ann')).toBe('ab');
  expect(scene.lagMs).toBeLessThan(1_000);
  late$.next(null);
  late$.complete();
  expect([scene.after(500), scene.mirror.get('ann')]).toEqual([['ann'], 'ab']);
});

/** Follows a table whose owners are all in the first part, in pages of 500. */
function followingMany(count: number, handle: (owner: number, clock: SimClock) => Observable<unknown>) {
  const clock = new SimClock();
  const scan: TableScan['scan'] = ({ part, after = '0' }) => {
    const length = part === 0 ? Math.min(500, count - Number(after)) : 0;
    const rows = Array.from({ length }, (_, at) => ({ row: `${Number(after) + at}:wishes`, version: '1' }));
    return of({ rows, next: length < 500 ? null : `${Number(after) + length}` });
  };
  const source = { store: new MemoryListStore(clock), feed: new ScanFeed({ scan }, clock, 3_600_000) };
  const delivered: number[] = [];
  new Follower({
    name: 'mirror',
    application: null,
    list: { table: 'user-sets', suffix: ':wishes' },
    source: () => source,
    read: (owner) => of(Number(owner)),
    handle: (_, owner) => handle(owner, clock).pipe(tap(() => delivered.push(owner))),
    knownOwners: () => of([]),
    onFailure() {},
    clock,
    random: new SeededRandom(1),
    failingMax: 100,
  }).start();
  return { clock, delivered };
}

it('a handler that always takes longer than the timeout succeeds, and is then left alone', () => {
  const { clock, delivered } = followingMany(1, (_, time) => pause(time, 70_000));
  clock.advance(600_000);
  expect(delivered).toHaveLength(3);
});

it('128 calls that hang hardly delay the change of another owner', () => {
  const { scene } = following((owner) => (owner.startsWith('hung') ? NEVER : of(null)));
  for (let at = 0; at < 128; at++) scene.add(`hung-${at}`, 'a');
  expect(scene.timeToMirror('b')).toBeLessThan(2_000);
});

it('a first pass continues although every twentieth call hangs', () => {
  const { clock, delivered } = followingMany(1_000, (owner) => (owner % 20 === 0 ? NEVER : of(null)));
  clock.advance(8_000);
  expect(delivered).toHaveLength(950);
});

it('a handler that is always slow does not count as hung', () => {
  const { clock, delivered } = followingMany(1_000, (_, time) => pause(time, 3_000));
  clock.advance(30_000);
  delivered.length = 0;
  clock.advance(30_000);
  expect(delivered.length).toBeLessThanOrEqual(40);
});

it('reports the owner whose handler fails', () => {
  const scene = new Scene();
  scene.follow((owner) => (owner === 'user-7' ? throwError(() => 'down') : of(null)));
  scene.after(5_000);
  expect([...scene.failedOwners]).toEqual(['user-7']);
});

it('[F48] no number of failing owners blocks another, and all are delivered once they succeed', () => {
  let failing = 11_000;
  const { clock, delivered } = followingMany(failing + 1, (owner) => (owner < failing ? throwError(() => 'down') : of(null)));
  clock.runUntil(() => delivered.length > 0, 200_000);
  expect(delivered).toEqual([failing]);
  failing = 0;
  clock.advance(400_000);
  expect(new Set(delivered).size).toBe(11_001);
});

it('after a cutover to a store without journals, it scans for changes', () => {
  const { scene, cluster } = following();
  const store = new MemoryListStore(cluster.clock);
  scene.source = { store, feed: new ScanFeed(store, cluster.clock, 1_000) };
  for (const owner of OWNERS.slice(1)) scene.add(owner, 'b');
  scene.after(5_000);
  expect(OWNERS.map((owner) => scene.mirror.get(owner))).toEqual(OWNERS.map((_, at) => (at === 0 ? '' : 'b')));
});

describe('the lag on Cassandra', () => {
  /** Cuts over from the store nodes. */
  function onCassandra() {
    const { scene, cluster, first } = following();
    const { clock } = cluster;
    const store = new CassandraListStore({ partitions: new MemoryPartitions(), clock, random: new SeededRandom(1) });
    [scene.standby, scene.source] = [scene.source, { store, feed: new ScanFeed(store, clock, 1_000) }];
    scene.add('ann', 'a');
    const startGateway = (): ScannedLags => {
      const lags = new ScannedLags(store, clock);
      lags.watch().subscribe();
      return lags;
    };
    const lags = startGateway();
    scene.after(21_000);
    return { scene, first, store, lags, startGateway };
  }
  const behind = (fromMs: number, toMs: number) => [
    { list: 'wishes', follower: 'mirror', application: null, lagMs: expect.toSatisfy((ms: number) => ms >= fromMs && ms < toMs) },
  ];

  it('keeps growing after the follower has stopped and the gateways have restarted', () => {
    const { scene, first, lags, startGateway } = onCassandra();
    expect(lags.read()).toEqual(behind(0, 6_000));
    first.follower.stop().subscribe();
    scene.after(60_000);
    const restarted = startGateway();
    scene.after(1_000);
    expect(restarted.read()).toEqual(behind(61_000, 66_000));
  });

  it('grows while an owner fails, also in a successor', () => {
    const { scene, first, lags } = onCassandra();
    first.follower.stop().subscribe();
    scene.after(1_000);
    scene.follow((owner) => (owner === 'ann' ? throwError(() => 'down') : of(null)));
    scene.after(60_000);
    expect(lags.read()).toEqual(behind(61_000, 66_000));
  });

  it('shows an unreadable value until a follower with another schema has taken over', () => {
    const { scene, first, lags } = onCassandra();
    scene.schemas.set('ann', 'newer');
    scene.add('ann', 'b');
    scene.after(20_000);
    expect(lags.read()).toMatchObject([{ hasUnreadableValues: true }]);
    first.follower.stop().subscribe();
    scene.follow(undefined, { schema: 'newer' });
    scene.after(20_000);
    expect(lags.read()).toEqual(behind(0, 6_000));
  });

  it('is not reported by a gateway that cannot read it, or while 0.4.0 runs the follower', () => {
    const { scene, first, store, lags } = onCassandra();
    first.follower.stop().subscribe();
    const scan = vi.spyOn(store, 'scan').mockReturnValue(throwError(() => new Error('down')));
    scene.after(10_000);
    expect(lags.read()).toEqual([]);
    scan.mockRestore();
    scene.after(10_000);
    expect(lags.read()).toHaveLength(1);
    const item = `${progressPrefix('mirror', { table: 'user-sets', suffix: ':wishes' }, ScanFeed.STORE_ID)}member.former.0`;
    const operation = { kind: 'add', value: encodeProgress({ beat: 1, claims: [0] }) } as const;
    scene.cluster.run(store.write({ ...progressRow('wishes', null), item, operation }, scene.cluster.context()));
    scene.after(10_000);
    expect(lags.read()).toEqual([]);
  });

  it('ends with a cutover to the store nodes, which are then no longer behind', () => {
    const { scene, lags } = onCassandra();
    scene.standby = scene.source;
    scene.source = { store: scene.client.store, feed: scene.client.store.changes };
    scene.after(40_000);
    expect([lags.read(), scene.mirror.get('ann'), scene.mirror.get('user-7')]).toEqual([[], '', 'a']);
    expect(scene.lagMs).toBeLessThan(1_000);
  });
});

it('scans a part in pages, at a limited rate, while changes go first', () => {
  const scene = new Scene();
  for (let at = 0; at < 1_200; at++) scene.add(`more-${at}`, 'a');
  scene.follow();
  expect(scene.after(1_000).length).toBeLessThan(500);
  for (const owner of OWNERS) scene.add(owner, 'b');
  scene.after(300);
  expect(new Set(OWNERS.map((owner) => scene.mirror.get(owner)))).toEqual(new Set(['ab']));
  scene.after(8_000);
  expect(scene.mirror.size).toBe(1_240);
});

describe.each(['journals', 'Cassandra'])('[F49] on %s', (engine) => {
  /** Ann and Bob have been erased, and the mirror still has Ann's list. */
  function afterErasures(): Scene {
    const scene = new Scene();
    const { cluster } = scene;
    const { clock } = cluster;
    if (engine === 'Cassandra') {
      const store = new CassandraListStore({ partitions: new MemoryPartitions(), clock, random: new SeededRandom(1) });
      const { retention } = scene.client.store;
      scene.source = { store: Object.assign(store, { retention }), feed: new ScanFeed(store, clock, 1_000) };
    }
    for (const owner of ['ann', 'bob']) {
      scene.add(owner, 'a');
      cluster.run(scene.source.store.clear(keyOf(owner), cluster.context()));
    }
    cluster.advance(11_000);
    return scene;
  }

  it('a first pass and a resync skip an empty row, unless the handler knows its owner', () => {
    const scene = afterErasures();
    scene.mirror.set('ann', 'a');
    // The recall of all known owners (F47) must not be what finds her.
    vi.spyOn(scene.mirror, 'keys').mockReturnValueOnce(new Map<string, string>().keys());
    const { feed } = scene.source;
    const read = feed.read.bind(feed);
    feed.read = (request, context) => read({ ...request, mayScan: scene.cluster.clock.monotonicMs() > scanAtMs }, context);
    const scanAtMs = scene.cluster.clock.monotonicMs() + 2_000;
    scene.follow();
    expect([scene.after(5_000).includes('bob'), scene.mirror.get('ann')]).toEqual([false, '']);
    scene.mirror.set('ann', 'late').set('without-a-row', 'late');
    scene.laterMs = 24 * 3_600_000;
    expect(scene.after(50_000)).not.toContain('bob');
    expect([scene.mirror.get('ann'), scene.mirror.get('without-a-row')]).toEqual(['', '']);
  });

  it('the repeat after an unclean handover corrects a late delivery for a skipped row', () => {
    const scene = afterErasures();
    // It dies before it has saved a position.
    const first = scene.follow(() => NEVER);
    vi.spyOn(scene.source.feed, 'read').mockReturnValue(NEVER);
    scene.after(3_000);
    first.clock.stop();
    const { feed } = scene.source;
    vi.mocked(feed).read.mockRestore();
    const read = feed.read.bind(feed);
    // The recall of all known owners (F47) must not be what finds her.
    feed.read = (...args) => read(...args).pipe(map((pages) => pages.map((page) => ({ ...page, startsOver: false }))));
    scene.follow();
    scene.after(25_000);
    scene.mirror.set('ann', 'late');
    expect(scene.after(60_000)).not.toContain('bob');
    expect(scene.mirror.get('ann')).toBe('');
  });
});

it('follows a migration through its cutover and its rollback', () => {
  const migration = new SimulatedMigration(1);
  const { clock, random } = migration;
  const { migrating } = migration.gateways[0]!;
  const mirror: Record<string, number> = {};
  new Follower<number>({
    name: 'mirror',
    application: null,
    list: { table: 'favorites', suffix: '' },
    source() {
      const { store } = migration.sides[migrating.plan.serving];
      return { store, feed: new ScanFeed(store, clock, 1_000) };
    },
    read: (row) => readList(migrating.store, { table: 'favorites', row }, background).pipe(map(({ length }) => length)),
    handle: (owner, count) => of((mirror[owner] = count)),
    knownOwners: () => of(Object.keys(mirror)),
    onFailure() {},
    clock,
    random,
  }).start();
  const add = (row: string): void => {
    migration.run(migrating.store.write({ table: 'favorites', row, item: 'a', operation: ADD }, background()));
    clock.advance(20_000);
  };
  add('before');
  migration.copy('old');
  migration.serve('new');
  migration.run(migration.steps().apply({ writesBoth: false }));
  add('between');
  expect(mirror).toEqual({ before: 1, between: 1 });
  migration.run(migrating.store.clear({ table: 'favorites', row: 'before' }, background()));
  migration.serve('old');
  add('after');
  expect(mirror).toEqual({ before: 0, between: 1, after: 1 });
});
