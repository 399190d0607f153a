import { describe, expect, it } from 'vitest';
import type { Observable } from 'rxjs';
import { type ConsistencyLevel, FETCH_TIMEOUT_MS, type Operation, PATTERNS } from '@app/contracts';
import {
  type RowEvent,
  type RowReply,
  UncertainBatch,
  UncertainWrite,
  type WriteAllRequest,
  type WriteRequest,
} from '@app/list-store';
import { CausalContext, decodeSeen, encodeSeen, NOTHING_SEEN, regionTagOf } from '@app/store';
import { addOf, favorites, testCluster, type TestCluster, testRegions, type TestRegionsOptions } from '@app/store/testing';
import { causalSessionMemory } from './causal-session-memory.js';
import { clientOf, type ClusterClient } from './testing/client-of-cluster.js';

const ROW = favorites('ann');
const REMOVE: Operation = { kind: 'remove' };
const TIMEOUT_MS = 2_000;

interface Region extends ClusterClient {
  readonly cluster: TestCluster;
}

const regionOf = (cluster: TestCluster): Region => ({ cluster, ...clientOf(cluster) });

/** Linked regions between which nothing is shipped or pulled, so that rows cross only when a request fetches them. */
function regions(options: TestRegionsOptions = {}) {
  const world = testRegions({ regions: ['a', 'b'], ...options });
  world.wan.hold = ({ kind, isReply }) => !isReply && !['ping', 'ring', 'fetch'].includes(kind);
  const fetches: string[] = [];
  world.wan.onDelivery = ({ kind, to }) => {
    if (kind === 'fetch') fetches.push(to);
  };
  const [a, b, c] = world.clusters.map(regionOf) as [Region, Region, Region];
  /** Lets everything cross, and waits until it has. */
  const converge = (): void => {
    world.heal();
    world.wan.hold = () => false;
    world.advance(30_000);
  };
  return { world, a, b, c, fetches, converge };
}

/** A session that keeps its token from reply to reply. */
class Device {
  seen: Uint8Array | undefined;
  isAhead = false;
  tookMs = 0;

  constructor(private readonly row = ROW) {}

  list({ store, cluster }: Region, options: { level?: ConsistencyLevel; fallback?: ConsistencyLevel } = {}): string[] {
    const reply = this.run(
      cluster,
      store.list({ ...this.row, limit: 500, ...options, seen: this.seen }, cluster.context(TIMEOUT_MS)),
    );
    return reply.items.map(({ item }) => item);
  }

  add(region: Region, item: string, more: Partial<WriteRequest> = {}): void {
    this.write(region, { item, operation: addOf(), ...more });
  }

  remove(region: Region, item: string, more: Partial<WriteRequest> = {}): void {
    this.write(region, { item, operation: REMOVE, ...more });
  }

  write({ store, cluster }: Region, request: Omit<WriteRequest, 'table' | 'row'>): void {
    this.run(cluster, store.write({ ...this.row, seen: this.seen, ...request }, cluster.context(TIMEOUT_MS)));
  }

  writeAll({ store, cluster }: Region, request: Omit<WriteAllRequest, 'table' | 'row'>): void {
    this.run(cluster, store.writeAll({ ...this.row, seen: this.seen, ...request }, cluster.context(TIMEOUT_MS)));
  }

  clear({ store, cluster }: Region, pending?: UncertainBatch['pending']): void {
    this.run(cluster, store.clear({ ...this.row, seen: this.seen, pending }, cluster.context(TIMEOUT_MS)));
  }

  /** Runs a write whose COMMITs get no response. They take effect if they are delivered. */
  unanswered<E extends UncertainWrite | UncertainBatch>(
    { transport }: Region,
    kind: new (...args: never[]) => E,
    write: () => void,
    isDelivered = true,
  ): E {
    transport.lose = (pattern) => (pattern === PATTERNS.commit || pattern === PATTERNS.commitAll ? isDelivered : null);
    try {
      write();
    } catch (error) {
      if (!(error instanceof kind)) throw error;
      this.seen = error.seen;
      return error;
    } finally {
      transport.lose = () => null;
    }
    throw new Error('the write was acknowledged');
  }

  /** Does what a full token does to the row. */
  overflow(): void {
    this.seen = causalSessionMemory.forgetSome({ rows: [{ id: 1n, seen: this.seen! }], forgotten: 0 }).rows[0]!.seen;
    expect(decodeSeen(this.seen).context).toEqual(CausalContext.EMPTY);
  }

  run<T extends RowReply>(cluster: TestCluster, call$: Observable<T>): T {
    const startMs = cluster.clock.monotonicMs();
    const reply = cluster.run(call$);
    this.tookMs = cluster.clock.monotonicMs() - startMs;
    this.seen = reply.seen;
    this.isAhead = reply.achieved.tokenAhead === true;
    return reply;
  }
}

const items = (...names: string[]) => names.map((item) => ({ item, value: new Uint8Array(0) }));

describe('[G3] a session token from another region', () => {
  it('makes a read fetch what the session has seen, once', () => {
    const { a, b, fetches } = regions();
    const tv = new Device();
    tv.add(a, 'x');
    expect(new Device().list(b)).toEqual([]);
    expect([tv.list(b), tv.isAhead]).toEqual([['x'], false]);
    expect(decodeSeen(tv.seen!).region).toBe(regionTagOf('b'));
    expect([tv.list(b, { level: 'SESSION' }), fetches.length]).toEqual([['x'], 1]);
  });

  it("lets a remove undo another device's add that the session saw", () => {
    const { a, b, converge } = regions();
    const tv = new Device();
    new Device().add(a, 'x');
    tv.list(a);
    tv.remove(b, 'x');
    converge();
    expect([tv.isAhead, tv.list(a), new Device().list(b)]).toEqual([false, [], []]);
  });

  it('names its region after it has overflowed', () => {
    const { a, b, c, fetches } = regions({ regions: ['a', 'b', 'c'] });
    const tv = new Device();
    tv.add(a, 'x');
    tv.overflow();
    expect([tv.list(b), tv.isAhead]).toEqual([['x'], false]);
    expect(fetches.map((to) => to.split('/')[0])).toEqual(['a']);
    expect(tv.list(c)).toEqual(['x']);
  });

  it('is not taken over by the add of a new item without a fetch', () => {
    const { a, b } = regions();
    const tv = new Device();
    tv.add(a, 'x');
    tv.overflow();
    tv.add(b, 'y');
    expect(tv.list(b)).toEqual(['x', 'y']);
  });

  it('is never served by one replica, because it then claims that a quorum here has the row', () => {
    const { a, b, fetches } = regions();
    const tv = new Device();
    tv.add(a, 'x');
    const { rows } = a.cluster.node('a1');
    b.cluster.node('a1').rows.applyAll(ROW, rows.versions(ROW, 'x'), () => {});
    b.cluster.advance(20);
    expect([tv.list(b, { level: 'SESSION' }), fetches]).toEqual([['x'], []]);
    tv.overflow();
    b.transport.crash('a1');
    expect(tv.list(b)).toEqual(['x']);
  });

  it('gets a write that only one replica of its region has', () => {
    const { a, b } = regions();
    const tv = new Device();
    const lone = a.cluster.replicasOf('ann').at(-1)!;
    a.cluster.network.hold = ({ kind }) => kind === 'apply' || kind === 'hints';
    tv.add({ ...a, ...clientOf(a.cluster, a.cluster.memberOf(lone).zone) }, 'x', { level: 'ONE' });
    expect([tv.list(b), tv.isAhead]).toEqual([['x'], false]);
  });

  it('gets a write that the responding replica has missed', () => {
    const { a, b } = regions();
    const tv = new Device();
    const [first, second] = a.cluster.replicasOf('ann') as [string, string];
    a.cluster.network.hold = ({ kind, to }) => to === first && (kind === 'apply' || kind === 'hints');
    tv.add({ ...a, ...clientOf(a.cluster, a.cluster.memberOf(second).zone) }, 'x');
    const { fetch, links } = b.cluster.node('a1').regions;
    b.cluster.run(fetch.fetch(links.byName('a')!, ROW, b.cluster.context()));
    expect(b.cluster.locally('a1', 'ann')).toEqual(['x']);
  });

  it.each(['crash', 'isolate'] as const)('is served although the first replica in its region has failed (%s)', (fault) => {
    const { world, a, b } = regions();
    const tv = new Device();
    tv.add(a, 'x');
    const first = a.cluster.replicasOf('ann')[0]!;
    if (fault === 'crash') a.cluster.crash(first);
    else for (const node of b.cluster.nodes) world.wan.cut(`b/${node}`, `a/${first}`);
    expect([tv.list(b), tv.isAhead]).toEqual([['x'], false]);
  });

  it('fetches a row that needs several messages', () => {
    const { a, b, fetches } = regions();
    const tv = new Device();
    const add = Array.from({ length: 150 }, (_, n) => ({ item: `film-${n}`, value: new Uint8Array(8_000) }));
    tv.writeAll(a, { add });
    expect([tv.list(b).length, tv.isAhead, fetches.length]).toEqual([150, false, 2]);
  });

  it('is served locally with tokenAhead if its region does not respond, and at once if it is known to be down', () => {
    const { world, a, b } = regions();
    const [tv, phone] = [new Device(), new Device()];
    tv.add(a, 'x');
    phone.list(a);
    world.cut('a', 'b');
    expect([tv.list(b), tv.isAhead]).toEqual([[], true]);
    expect(tv.tookMs - FETCH_TIMEOUT_MS).toBeGreaterThan(0);
    expect(tv.tookMs - FETCH_TIMEOUT_MS).toBeLessThan(30);
    expect([tv.list(b), tv.isAhead]).toEqual([[], false]);
    world.advance(4_000);
    expect([phone.list(b), phone.isAhead, phone.tookMs < 30]).toEqual([[], true, true]);
  });

  it('does not need all replicas here while a zone is down', () => {
    const { world, a, b } = regions();
    const tv = new Device();
    tv.add(a, 'x');
    world.crash('a');
    b.transport.crash('c1');
    expect([tv.list(b), tv.isAhead]).toEqual([[], true]);
  });

  it('is served after its region was unlinked, and then has the format of a single region', () => {
    const { world, a, b } = regions();
    const tv = new Device();
    new Device().add(a, 'x');
    tv.list(a);
    world.unlink('b', 'a');
    b.transport.crash('c1');
    expect([tv.list(b), tv.isAhead, decodeSeen(tv.seen!).region]).toEqual([[], true, undefined]);
    const fresh = new Device();
    fresh.add(b, 'y');
    expect(fresh.seen![0]).toBe(1);
  });

  it('leaves time for the local read if the deadline is near', () => {
    const { world, a, b } = regions();
    const tv = new Device();
    tv.add(a, 'x');
    world.cut('a', 'b');
    tv.run(b.cluster, b.store.list({ ...ROW, limit: 10, seen: tv.seen }, b.cluster.context(70)));
    expect(tv.isAhead).toBe(true);
  });

  it('is neither hedged nor sent to the fallback level while the fetch runs', () => {
    const { a, b, fetches } = regions({ roundTripMs: 180 });
    const tv = new Device();
    tv.add(a, 'x');
    const { achieved, items: found } = tv.run(
      b.cluster,
      b.store.list({ ...ROW, limit: 10, level: 'QUORUM', fallback: 'ONE', seen: tv.seen }, b.cluster.context(TIMEOUT_MS)),
    );
    expect([found.length, achieved.fallback, b.store.stats().hedges, fetches.length]).toEqual([1, false, 0, 1]);
  });

  it('continues a list from a cursor', () => {
    const { a, b } = regions();
    const tv = new Device();
    tv.writeAll(a, { add: items('x', 'y', 'z') });
    const [after] = tv.run(a.cluster, a.store.list({ ...ROW, limit: 1, seen: tv.seen }, a.cluster.context())).items;
    const rest = tv.run(b.cluster, b.store.list({ ...ROW, limit: 9, after, seen: tv.seen }, b.cluster.context()));
    expect(rest.items.map(({ item }) => item)).toEqual(['y', 'z']);
  });
});

describe('[G3] a session token that names no region', () => {
  it('is all that a cluster without links issues', () => {
    const tv = new Device();
    const alone = regionOf(testCluster());
    tv.add(alone, 'x');
    tv.writeAll(alone, { add: items('y') });
    tv.list(alone);
    expect(tv.seen![0]).toBe(1);
  });

  it('remains valid in a region that was linked later', () => {
    const { world, a, b } = regions({ linked: false });
    const tv = new Device();
    tv.add(a, 'x');
    world.serve('b', { force: true });
    world.link('a', 'b');
    expect([tv.list(b), tv.isAhead]).toEqual([['x'], false]);
  });

  it('asks all regions for a row that it has evicted, and reports one that does not respond', () => {
    const { world, a, b, c } = regions({ regions: ['a', 'b', 'c'] });
    const tv = new Device();
    tv.add(a, 'x');
    tv.add(c, 'y', { seen: undefined });
    tv.seen = causalSessionMemory.recall(1);
    expect([tv.list(b), tv.isAhead]).toEqual([['x', 'y'], false]);
    world.crash('c');
    tv.seen = causalSessionMemory.recall(1);
    expect([tv.list(b), tv.isAhead]).toEqual([['x', 'y'], true]);
  });

  it('leaves what it has fetched on a quorum, even at level ONE', () => {
    const { a, b } = regions();
    const tv = new Device();
    tv.add(a, 'x');
    tv.seen = encodeSeen({ ...NOTHING_SEEN, context: decodeSeen(tv.seen!).context });
    expect(tv.list(b, { level: 'ONE' })).toEqual(['x']);
    b.transport.crash('a1');
    expect(new Device().list(b)).toEqual(['x']);
  });
});

describe('[G4] the last adds of a session whose region has gone dark', () => {
  const undo = {
    'a remove': (tv: Device, b: Region) => tv.remove(b, 'x'),
    'another add and a remove': (tv: Device, b: Region) => {
      tv.add(b, 'x');
      tv.remove(b, 'x');
    },
    'a batch': (tv: Device, b: Region) => tv.writeAll(b, { remove: ['x'] }),
    'a clear': (tv: Device, b: Region) => tv.clear(b),
  };

  it.each(['favorites', 'bookmarks'])('are removed from %s by the retry of a clear that began there', (table) => {
    const { world, a, b, converge } = regions();
    const tv = new Device({ ...ROW, table });
    tv.add(a, 'x');
    const { pending } = tv.unanswered(a, UncertainBatch, () => tv.clear(a), false);
    world.cut('a', 'b');
    tv.clear(b, pending);
    converge();
    expect([tv.list(a), tv.list(b)]).toEqual([[], []]);
  });

  const cases = ['favorites', 'bookmarks'].flatMap((table) =>
    Object.entries(undo).map(([by, write]) => [by, table, write] as const),
  );

  it.each(cases)('are undone by %s in the table %s', (_, table, write) => {
    const { world, a, b, converge } = regions();
    const tv = new Device({ ...ROW, table });
    tv.add(a, 'x');
    world.cut('a', 'b');
    expect([tv.list(b), tv.isAhead]).toEqual([[], true]);
    write(tv, b);
    converge();
    expect([tv.list(a), tv.isAhead]).toEqual([[], false]);
  });

  it('are four, including those of a batch, and other items are left alone', () => {
    const { world, a, b, converge } = regions();
    const tv = new Device();
    tv.writeAll(a, { add: items('v', 'w', 'x', 'y', 'z') });
    world.cut('a', 'b');
    for (const item of ['v', 'w', 'z']) tv.remove(b, item);
    converge();
    expect(tv.list(a)).toEqual(['v', 'x', 'y']);
  });

  it("are recorded in a map's token from an earlier release", () => {
    const { a } = regions();
    const tv = new Device({ ...ROW, table: 'bookmarks' });
    tv.seen = encodeSeen({ ...NOTHING_SEEN, region: regionTagOf('a') });
    tv.add(a, 'x');
    expect(decodeSeen(tv.seen).recent).toMatchObject([{ item: 'x' }]);
  });
});

describe('[G5] a retry token in another region', () => {
  it.each(['cut', 'up'] as const)('is the same operation, so it cannot bring back a removed item (link %s)', (link) => {
    const { world, a, b, converge } = regions();
    const [tv, phone] = [new Device(), new Device()];
    phone.add(a, 'x');
    const { pending } = tv.unanswered(a, UncertainWrite, () => tv.add(a, 'x', { operation: addOf({ placement: 'first' }) }));
    expect(pending.basis).toBeDefined();
    phone.remove(a, 'x');
    if (link === 'cut') world.cut('a', 'b');
    tv.add(b, 'x', { operation: pending.operation, pending });
    converge();
    expect([b.store.stats().begunAnew, tv.list(a), tv.list(b)]).toEqual([0, [], []]);
  });

  it('is the same batch', () => {
    const { world, a, b, converge } = regions();
    const [tv, phone] = [new Device(), new Device()];
    phone.add(a, 'w');
    const { pending } = tv.unanswered(a, UncertainBatch, () => tv.writeAll(a, { add: items('x', 'y') }));
    phone.remove(a, 'x');
    world.cut('a', 'b');
    tv.writeAll(b, { add: items('x', 'y'), pending });
    converge();
    expect([b.store.stats().begunAnew, tv.list(b)]).toEqual([0, ['w', 'y']]);
  });

  it.each(['write', 'batch'] as const)('leaves a session that finds its %s from the first region', (kind) => {
    const { a, b } = regions();
    const tv = new Device();
    tv.add(a, 'w');
    if (kind === 'write') {
      const { pending } = tv.unanswered(a, UncertainWrite, () => tv.add(a, 'x'), false);
      tv.add(b, 'x', { pending });
    } else {
      const { pending } = tv.unanswered(a, UncertainBatch, () => tv.writeAll(a, { add: items('x') }), false);
      tv.writeAll(b, { add: items('x'), pending });
    }
    expect([tv.list(a), tv.isAhead]).toEqual([['w', 'x'], false]);
  });

  it('begins anew if every region has responded and none has its basis', () => {
    const { b } = regions();
    const lost = regionOf(testCluster({ seed: 9 }));
    const tv = new Device();
    tv.add(lost, 'x');
    const { pending } = tv.unanswered(lost, UncertainWrite, () => tv.remove(lost, 'x'));
    new Device().add(b, 'x');
    tv.remove(b, 'x', { pending, seen: undefined });
    expect([b.store.stats().begunAnew, tv.list(b)]).toEqual([1, []]);
  });

  describe('after its region was destroyed, with an earlier write that never left it', () => {
    /** Adds w in region a. Region b never receives that add, but receives every later write. */
    function doomed() {
      const { world, a, b } = regions();
      world.wan.hold = ({ kind, isReply }) => !isReply && !['ping', 'ring', 'ship'].includes(kind);
      world.wan.onDelivery = ({ kind }) => kind !== 'ship';
      const tv = new Device();
      tv.add(a, 'w');
      world.advance(120_000);
      world.wan.onDelivery = null;
      const destroy = (): void => {
        world.advance(1_000);
        world.cut('a', 'b');
        world.unlink('b', 'a');
      };
      return { a, b, tv, destroy };
    }

    it('does not repeat an add that arrived and was removed', () => {
      const { a, b, tv, destroy } = doomed();
      const { pending } = tv.unanswered(a, UncertainWrite, () => tv.add(a, 'w'));
      destroy();
      expect(new Device().list(b)).toEqual(['w']);
      new Device().remove(b, 'w');
      tv.add(b, 'w', { pending });
      expect(tv.list(b)).toEqual([]);
    });

    it.each([0, 1])('does not repeat a batch of adds that arrived, with %i rejected', (rejectedCount) => {
      const { a, b, tv, destroy } = doomed();
      const add = [...items('x', 'y'), { item: 'big', value: new Uint8Array(70_000) }].slice(0, 2 + rejectedCount);
      const { pending } = tv.unanswered(a, UncertainBatch, () => tv.writeAll(a, { add }));
      destroy();
      new Device().remove(b, 'x');
      tv.writeAll(b, { add, pending });
      expect(tv.list(b)).toEqual(['y']);
    });

    it('starts a removal over although it arrived, because it missed the version that survived', () => {
      const { a, b, tv, destroy } = doomed();
      new Device().add(b, 'w');
      const { pending } = tv.unanswered(a, UncertainWrite, () => tv.remove(a, 'w'));
      destroy();
      expect(new Device().list(b)).toEqual(['w']);
      tv.remove(b, 'w', { pending });
      expect(tv.list(b)).toEqual([]);
    });
  });
});

describe('[G3] an event stream that resumes in another region', () => {
  function listen({ store, cluster }: Region, from: { seen?: Uint8Array; atLeast?: Uint8Array }) {
    const events: RowEvent[] = [];
    const watching = store.watch({ ...ROW, ...from }, cluster.context(Infinity)).subscribe((event) => events.push(event));
    cluster.advance(1_000);
    watching.unsubscribe();
    const heard = events.map((event) =>
      event.kind === 'full'
        ? ['full', ...event.items.map(({ item }) => item)]
        : event.changes.map(({ kind, item }) => `${kind} ${item}`),
    );
    return { heard, seen: events.at(-1)!.seen };
  }

  it('receives only what it has missed', () => {
    const { a, b, c, world } = regions({ regions: ['a', 'b', 'c'] });
    new Device().add(a, 'x');
    const { seen } = listen(a, {});
    expect(decodeSeen(seen).region).toBe(regionTagOf('a'));
    new Device().add(b, 'y');
    new Device().add(c, 'z');
    expect(listen(b, { seen }).heard).toEqual([['added y']]);
    world.cut('a', 'c');
    expect(listen(c, { seen }).heard).toEqual([['full', 'z']]);
  });

  it('starts with what its overflowed session has seen', () => {
    const { a, b } = regions();
    const tv = new Device();
    tv.add(a, 'x');
    tv.overflow();
    expect(listen(b, { atLeast: tv.seen! }).heard).toEqual([['full', 'x']]);
  });
});

describe('[G3] a write whose token cannot be honored', () => {
  function strandedDevice() {
    const { world, a, b } = regions();
    const tv = new Device();
    tv.add(a, 'x');
    world.cut('a', 'b');
    return { b, tv };
  }

  it('says so, although only its PREPARE found out', () => {
    const { b, tv } = strandedDevice();
    tv.add(b, 'y');
    expect(tv.isAhead).toBe(true);
  });

  const adds = {
    write: (tv: Device, b: Region) => tv.unanswered(b, UncertainWrite, () => tv.add(b, 'y'), false),
    batch: (tv: Device, b: Region) => tv.unanswered(b, UncertainBatch, () => tv.writeAll(b, { add: items('y') }), false),
  };

  it.each(['write', 'batch'] as const)('leaves it to the next response to say so if the %s fails', (kind) => {
    const { b, tv } = strandedDevice();
    adds[kind](tv, b);
    expect([tv.list(b), tv.isAhead]).toEqual([[], true]);
  });

  it.each(['write', 'batch'] as const)('still says so after a failed %s if the token had overflowed', (kind) => {
    const { b, tv } = strandedDevice();
    tv.overflow();
    adds[kind](tv, b);
    expect([tv.list(b), tv.isAhead]).toEqual([[], true]);
  });

  it('[F14] remains in the session if it fails, so that a remove undoes it', () => {
    const { b, tv } = strandedDevice();
    const { pending } = adds.write(tv, b);
    tv.remove(b, 'y');
    b.cluster.commit('ann', pending.delta);
    b.cluster.advance(100);
    expect(tv.list(b)).toEqual([]);
  });

  it('[F14] remains in the session if its batch fails', () => {
    const { b, tv } = strandedDevice();
    adds.batch(tv, b);
    expect(decodeSeen(tv.seen!).pending.map(({ item }) => item)).toEqual(['y']);
  });
});

describe('[G5] the retry of a clear in another region, without the session of its first attempt', () => {
  it.each([
    ['fetches and removes the items that have not arrived', false, []],
    ['reports tokenAhead if it cannot fetch them', true, ['x']],
  ])('%s', (_, isCut, left) => {
    const { world, a, b, converge } = regions();
    const [tv, restarted] = [new Device(), new Device()];
    new Device().add(a, 'x');
    const { pending } = tv.unanswered(a, UncertainBatch, () => tv.clear(a), false);
    restarted.add(b, 'later');
    if (isCut) world.cut('a', 'b');
    restarted.clear(b, pending);
    converge();
    expect([restarted.isAhead, tv.list(a)]).toEqual([isCut, [...left, 'later']]);
  });
});
