import * as fc from 'fast-check';
import { type Observable, of } from 'rxjs';
import { simCaches } from '@app/cache/testing';
import type { CallContext, ConsistencyLevel } from '@app/contracts';
import type { RowReply } from '@app/list-store';
import { SeededRandom } from '@app/time';
import { CassandraListStore } from './cassandra-list-store.js';
import { ListCache } from './list-cache.js';
import { stampedSessionMemory } from './seen.js';
import { MemoryPartitions } from './testing/memory-partitions.js';

const ROW = { table: 'favorites', row: 'ann' };

function scene() {
  const sim = simCaches();
  const { clock } = sim;
  const partitions = new MemoryPartitions();
  const caches = { a: sim.process('a'), b: sim.process('b') };
  const storeWith = (listCache?: ListCache) =>
    new CassandraListStore({ partitions, clock, random: new SeededRandom(1), listCache });
  /** The gateway `lossy` has no cache, so all of its invalidations are lost. */
  const stores = {
    a: storeWith(new ListCache(caches.a, () => true)),
    b: storeWith(new ListCache(caches.b, () => true)),
    lossy: storeWith(),
  };
  type Via = keyof typeof stores;
  const context: CallContext = { deadlineMs: 1e9, traceId: 't', priority: 'read', principal: { kind: 'device', name: 'ann' } };
  const device = () => {
    const session: { seen?: Uint8Array; cache?: string } = {};
    const run = <R extends RowReply>(call$: Observable<R>): R => {
      let reply!: R;
      call$.subscribe((value) => (reply = value));
      clock.advance(10);
      Object.assign(session, { seen: reply.seen, cache: reply.achieved.cache });
      return reply;
    };
    const common = (level: ConsistencyLevel = 'SESSION') => ({ ...ROW, level, seen: session.seen });
    return {
      session,
      list: (via: Via = 'a', level?: ConsistencyLevel) =>
        run(stores[via].list({ ...common(level), limit: 500 }, context)).items.map(({ item }) => item),
      page: () => run(stores.a.list({ ...common(), limit: 1 }, context)),
      has: (item: string, via: Via = 'a') => run(stores[via].get({ ...common(), items: [item] }, context)).items[0] !== null,
      add: (item: string, via: Via = 'a') =>
        run(stores[via].write({ ...common(), item, operation: { kind: 'add', value: Buffer.from([0, 200]) } }, context)),
      remove: (item: string, via: Via = 'a') =>
        run(stores[via].write({ ...common(), item, operation: { kind: 'remove' } }, context)),
      removeAll: (item: string) => run(stores.lossy.writeAll({ ...common(), remove: [item] }, context)),
    };
  };
  const tv = device();
  tv.add('heat');
  tv.list();
  return { sim, clock, partitions, caches, stores, context, device, tv };
}

it('serves pages and lookups of an unchanged list in every zone without Cassandra, but never a quorum read', () => {
  const { tv, partitions } = scene();
  tv.add('alien');
  const { achieved: _, ...fromStore } = tv.page();
  const reads = [vi.spyOn(partitions, 'readRow'), vi.spyOn(partitions, 'readItems')];
  const items = fromStore.items.map((item) => ({ ...item, value: Buffer.from([0, 200]) }));
  expect(tv.page()).toEqual({ ...fromStore, items, achieved: { level: 'SESSION', fallback: false, cache: 'hit' } });
  expect([tv.list('b'), tv.has('heat'), tv.has('ronin'), tv.session.cache]).toEqual([['heat', 'alien'], true, false, 'hit']);
  for (const read of reads) expect(read).not.toHaveBeenCalled();
  expect([tv.list('a', 'QUORUM').length, tv.session.cache]).toEqual([2, undefined]);
});

it('shows the write of another device at once if the invalidation arrives, and within the TTL if it is lost', () => {
  const { tv, device, clock } = scene();
  device().add('alien', 'b');
  expect(tv.list()).toEqual(['heat', 'alien']);
  device().remove('heat', 'lossy');
  expect(tv.list()).toEqual(['heat', 'alien']);
  clock.advance(10_000);
  expect(tv.list()).toEqual(['alien']);
});

it('does not cache a list of more than 200 items', () => {
  const { tv, sim } = scene();
  for (let at = 0; at < 200; at++) tv.add(`film-${at}`);
  expect([tv.list().length, tv.list().length, tv.session.cache, sim.server('a').items.size]).toEqual([201, 201, 'miss', 0]);
});

it.each([
  ['a', 'unavailable'],
  ['c', 'miss'],
])('meets the deadline if zone %s is silent and the timeout of the cache is longer', (zone, cache) => {
  const { tv, sim, clock, caches, stores, context } = scene();
  caches.a.configure({ nodes: 'a=a:1 b=b:1 c=c:1', timeoutMs: 1_000, namespace: 'empty' });
  sim.server(zone).delayMs = Infinity;
  const replies: unknown[] = [];
  stores.a
    .list({ ...ROW, level: 'SESSION', seen: tv.session.seen, limit: 5 }, { ...context, deadlineMs: clock.monotonicMs() + 100 })
    .subscribe((reply) => replies.push(reply));
  clock.advance(99);
  expect(replies).toMatchObject([{ items: [{ item: 'heat' }], achieved: { cache } }]);
});

it('reports a conflict over its name at startup, not in a request', () => {
  const cache = simCaches().process('a');
  cache.app({ name: 'lists', ttlMs: 1_000 });
  expect(() => new ListCache(cache, () => false)).toThrow('two cache applications are named "lists"');
});

describe('races', () => {
  it.each(['remove', 'removeAll'] as const)('missed invalidation: %s drops the digest', (write) => {
    const { tv } = scene();
    tv[write]('heat', 'lossy');
    expect(tv.list('b')).toEqual([]);
  });

  it('stale fallback: the entry of another zone is rejected too', () => {
    const { tv, sim } = scene();
    const old = new Map(sim.server('b').items);
    tv.remove('heat');
    tv.list();
    sim.server('a').items.clear();
    for (const [key, item] of old) sim.server('b').items.set(key, item);
    expect([tv.list(), tv.session.cache]).toEqual([[], 'rejected']);
  });

  it('concurrent writes: a removal that leaves the head unchanged is not undone', () => {
    const { tv, partitions, sim } = scene();
    const write = partitions.write.bind(partitions);
    let late$!: Observable<unknown>;
    vi.spyOn(partitions, 'write').mockImplementationOnce((...args) => ((late$ = write(...args)), of({})));
    tv.remove('heat');
    tv.add('alien');
    expect(tv.list()).toEqual(['heat', 'alien']);
    late$.subscribe();
    sim.server('a').items.clear();
    const old = new Map(sim.server('b').items);
    sim.server('b').items.clear();
    expect(tv.list()).toEqual(['alien']);
    for (const [key, item] of old) sim.server('b').items.set(key, item);
    expect(tv.list('b')).toEqual(['alien']);
  });

  it('lookup first: a lookup in the store drops the digest', () => {
    const { tv, device, sim } = scene();
    device().remove('heat', 'lossy');
    for (const host of ['a', 'b']) sim.server(host).items.clear();
    expect(tv.has('heat')).toBe(false);
    expect(tv.list('b')).toEqual([]);
  });

  it('parallel reads: merging different tokens drops the digest', () => {
    const { tv, device } = scene();
    const before = tv.session.seen!;
    device().remove('heat', 'lossy');
    tv.has('heat', 'lossy');
    tv.session.seen = stampedSessionMemory.merge(before, tv.session.seen!);
    expect(tv.list()).toEqual([]);
  });

  it('restore: a new generation abandons the entries', () => {
    const { tv, caches } = scene();
    caches.a.configure({ nodes: 'a=a:1', namespace: '2' });
    expect([tv.list(), tv.session.cache]).toEqual([['heat'], 'miss']);
  });

  it('no device sees an older list, whichever invalidations are lost', async () => {
    const step = fc.tuple(fc.nat(2), fc.constantFrom('a', 'b', 'lossy'), fc.constantFrom('list', 'list', 'has', 'add'));
    await fc.assert(
      fc.property(fc.array(step, { minLength: 30, maxLength: 60 }), (steps) => {
        const { device } = scene();
        const devices = [0, 1, 2].map(() => ({ ...device(), known: 0 }));
        let added = 0;
        for (const [who, via, action] of steps) {
          const each = devices[who]!;
          if (action === 'add') each.add(`film-${(each.known = ++added)}`, via);
          if (action === 'has' && each.has(`film-${added}`, via)) each.known = added;
          if (action !== 'list') continue;
          const shown = each.list(via).length - 1;
          expect(shown).toBeGreaterThanOrEqual(each.known);
          each.known = shown;
        }
      }),
      { numRuns: 40 },
    );
  });
});
