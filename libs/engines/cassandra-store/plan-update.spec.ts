import { forkJoin, map } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { ListStoreDriver, objectIn, setOf, updateOf, upsertOf } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { CassandraListStore, LosingPartitions, MemoryPartitions } from './testing/index.js';

/** Two gateways, of which one has a clock that is an hour ahead. */
let right: ListStoreDriver;
let ahead: ListStoreDriver;
const rice = (): unknown => objectIn(right.found('rice'));

beforeEach(() => {
  const [clock, partitions] = [new SimClock(), new LosingPartitions(new MemoryPartitions())];
  const gateway = (skewMs: number): ListStoreDriver => {
    const store = new CassandraListStore({ partitions, clock: clock.at(() => skewMs), random: new SeededRandom(skewMs) });
    const harness = { store, clock, loseNextReply: (applied: boolean) => partitions.lost.push(applied), forgetSteps: () => {} };
    return Object.assign(new ListStoreDriver(harness, []), { table: 'user-maps' });
  };
  [right, ahead] = [gateway(0), gateway(3_600_000)];
  right.answer(right.write('rice', setOf({ a: 0 })));
});

it('an update wins over an acknowledged one from a clock that is ahead', () => {
  ahead.answer(ahead.write('rice', updateOf({ a: 9 })));
  right.answer(right.write('rice', updateOf({ a: 1 })));
  expect(rice()).toEqual({ a: 1 });
});

it('a late update from a clock that is ahead does not apply to a newer value', () => {
  const pending = ahead.lose('rice', updateOf({ b: 1 }), false);
  right.answer(right.write('rice', setOf({ a: 1 })));
  ahead.answer(ahead.write('rice', pending.operation, pending));
  expect(rice()).toEqual({ a: 1 });
});

it("a move that overrides its session's lost write keeps a concurrent update", () => {
  right.added('tea');
  ahead.options = { seen: ahead.lost('salt', { kind: 'remove' }, false).seen! };
  const pending = ahead.lose('rice', { kind: 'move', placement: 'last' }, false);
  right.answer(right.write('rice', updateOf({ a: 1 })));
  ahead.answer(ahead.write('rice', pending.operation, pending));
  expect([right.items(), rice()]).toEqual([['tea', 'rice'], { a: 1 }]);
});

it('a late creation does not undo a later update', () => {
  const [first, second] = [1, 2].map((a) => right.lose('tea', upsertOf({ a }, {}), false));
  right.answer(right.write('tea', first!.operation, first));
  right.answer(right.write('tea', updateOf({ a: 3 })));
  right.answer(right.write('tea', second!.operation, second));
  expect(objectIn(right.found('tea'))).toEqual({ a: 3 });
});

it('a field can have any name', () => {
  const fields = JSON.parse('{"value": "a b", "position": "", "": null, "__proto__": 1, "c:a": 2}') as object;
  right.answer(right.write('rice', updateOf(fields)));
  expect(rice()).toEqual({ a: 0, ...fields });
});

it('deleted fields cannot pile up without a limit', () => {
  const deleting = (at: number) => right.endingOf(right.write('rice', updateOf({ [`${at}`.repeat(9_000)]: undefined })))[0];
  expect([1, 2, 3, 4].map(deleting)).toEqual(['value', 'value', 'value', 'STORE_VALUE_TOO_LARGE']);
  right.answer(right.write('rice', setOf({})));
  expect(deleting(4)).toBe('value');
});

describe('in a list with limits', () => {
  const evictAll = (): void => {
    const { items, seen } = ahead.answer(ahead.page({ limit: 9 }));
    ahead.answer(ahead.evict(items, seen));
  };
  beforeEach(() => {
    right.options.refreshAtMs = right.clock.wallMs() + 1;
    right.answer(right.write('rice', updateOf({ b: 1 })));
    right.options.refreshAtMs++;
  });

  it('concurrent updates keep their whole item through an eviction, until the next one', () => {
    const { position } = right.found('rice')!;
    const late = [{ c: 1 }, { d: 1 }].map((fields) => right.lose('rice', updateOf(fields), false));
    const retryAll = (): unknown => late.map((pending) => right.answer(right.write('rice', pending.operation, pending)));
    evictAll();
    expect(rice()).toBeNull();
    retryAll();
    expect([rice(), right.found('rice')]).toMatchObject([
      { a: 0, b: 1, c: 1, d: 1 },
      { position, writtenAtMs: right.options.refreshAtMs },
    ]);
    evictAll();
    retryAll();
    expect(rice()).toBeNull();
  });

  it.each([setOf({ a: 1 }), updateOf({ a: 1 })])('a refresh ($kind) survives a later move and an eviction', (operation) => {
    const pending = right.lose('rice', operation, false);
    ahead.answer(ahead.write('rice', { kind: 'move', placement: 'first' }));
    evictAll();
    right.answer(right.write('rice', operation, pending));
    expect(rice()).toMatchObject({ a: 1 });
  });

  it.each([
    ['set', setOf({ quantity: 5 })],
    ['upserted', upsertOf({ quantity: 5 }, {})],
  ])("a field that was %s wins over the defaults of another datacenter's upsert", (_, first) => {
    const clock = new SimClock();
    const [here, there, merged] = [new MemoryPartitions(), new MemoryPartitions(), new MemoryPartitions()];
    let isCut = false;
    const datacenter = (own: MemoryPartitions, other: MemoryPartitions): ListStoreDriver => {
      const partitions: MemoryPartitions = Object.create(own);
      for (const method of ['readRow', 'readItems', 'readPlaces'] as const)
        Object.assign(partitions, { [method]: own[method].bind(own) });
      partitions.write = (...call) =>
        forkJoin([own, merged, ...(isCut ? [] : [other])].map((one) => one.write(...call))).pipe(map(([reply]) => reply!));
      const store = new CassandraListStore({ partitions, clock, random: new SeededRandom(1) });
      const list = new ListStoreDriver({ store, clock, loseNextReply() {}, forgetSteps() {} }, []);
      list.options.refreshAtMs = clock.wallMs();
      return Object.assign(list, { table: 'user-maps' });
    };
    const [a, b] = [datacenter(here, there), datacenter(there, here)];
    a.answer(a.write('tea', first));
    isCut = true;
    a.answer(a.write('tea', updateOf({ note: 1 })));
    const { items, seen } = b.answer(b.page({ limit: 9 }));
    b.answer(b.evict(items, seen));
    b.answer(b.write('tea', upsertOf({ isGift: true }, { quantity: 1 })));
    b.answer(b.write('tea', updateOf({ wrapped: true })));
    expect(objectIn(datacenter(merged, merged).found('tea'))).toEqual({ quantity: 5, note: 1, isGift: true, wrapped: true });
  });

  it('an update does not survive a concurrent removal', () => {
    right.rest();
    const removal = right.lose('rice', { kind: 'remove' }, false);
    right.answer(right.write('rice', updateOf({ c: 1 })));
    right.answer(right.write('rice', removal.operation, removal));
    expect(rice()).toBeNull();
  });

  it('an eviction spares a delayed refresh that has arrived since its read', () => {
    const pending = right.lose('rice', updateOf({ b: 1 }), false);
    ahead.added('tea');
    const { items, seen } = ahead.answer(ahead.page({ limit: 9 }));
    right.answer(right.write('rice', pending.operation, pending));
    ahead.answer(ahead.evict(items, seen));
    expect(right.items()).toEqual(['rice']);
  });
});
