import * as fc from 'fast-check';
import { AsyncSubject, map, NEVER, Observable, Subscription } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { CassandraListStore } from '@app/cassandra-store';
import { MemoryPartitions } from '@app/cassandra-store/testing';
import { STORED_TABLES, type Item, serviceContext, TriptychError } from '@app/contracts';
import { type ListStore, rowCopies, type RowEvent } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { eraseUser, guardedStore } from '@app/privacy';
import { SeededRandom, SimClock } from '@app/time';
import { objectIn, setOf, updateOf, upsertOf } from '../../contracts/list-store/testing/field-operations.js';
import { ListStoreDriver } from '../../contracts/list-store/testing/list-store-driver.js';
import { AgreedTime } from './agreed-time.js';
import { fixedLimits } from './limit-source.js';
import { limitedStore } from './limited-store.js';
import { watchWithinLimits } from './limited-watch.js';
import type { ListLimits } from './limits.js';

const REMOVE = { kind: 'remove' } as const;
const names = (items: readonly Item[]): string[] => items.map(({ item }) => item);
const range = (from: number, count: number): string[] => Array.from({ length: count }, (_, at) => `i${from + at}`);

function listWith(limits: ListLimits, table = 'user-sets') {
  const clock = new SimClock();
  const memory = new MemoryListStore(clock);
  const over = (store: object) =>
    Object.assign(
      new ListStoreDriver(
        { store: store as ListStore, clock, forgetSteps() {}, loseNextReply: (applied) => memory.loseNextReply(applied) },
        [],
      ),
      { table },
    );
  const failEvictions = (error: TriptychError): void => {
    const evict = memory.retention.evict.bind(null);
    memory.retention.evict = (...call) => (memory.failNext(error), evict(...call));
  };
  return {
    list: over(limitedStore(memory, fixedLimits(limits), clock)),
    stored: over(memory),
    over,
    clock,
    memory,
    failEvictions,
  };
}

describe('[F40] a list with limits', () => {
  const step = fc.tuple(
    fc.constantFrom('add', 'add', 'add', 'batch', 'remove', 'move', 'wait', 'get', 'pages', 'clear'),
    fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'),
  );
  const anyLimits = fc.constantFrom<ListLimits>(
    { keepNewest: 3 },
    { expireAfterMs: 10_000 },
    { keepNewest: 2, expireAfterMs: 10_000 },
  );

  it.each(['in memory', 'on Cassandra'])('behaves like a list that removes its excess at once, %s', async (engine) => {
    const property = fc.property(
      anyLimits,
      fc.boolean(),
      fc.array(step, { minLength: 30, maxLength: 40 }),
      (limits, isWatched, steps) => {
        const { over, memory, clock } = listWith(limits);
        const store =
          engine === 'in memory'
            ? memory
            : new CassandraListStore({
                partitions: new MemoryPartitions(),
                clock,
                random: new SeededRandom(1),
                tables: STORED_TABLES,
              });
        const list = over(limitedStore(store, fixedLimits(limits), clock));
        const watcher = isWatched && store === memory ? list.watch() : null;
        const dates = new Map<string, number>();
        let order: string[] = [];
        for (const [kind, item] of steps) {
          const has = order.includes(item);
          if (kind === 'add') list.added(item);
          if (kind === 'batch')
            expect(list.answer(list.writeAll({ add: [item] })).results[0]!.result).toBe(has ? 'present' : 'added');
          if (kind === 'remove') list.answer(list.write(item, REMOVE));
          if (kind === 'move')
            expect(list.endingOf(list.write(item, { kind, placement: 'first' }))[0]).toBe(has ? 'value' : 'ITEM_NOT_FOUND');
          if (kind === 'wait') clock.advance(6_000);
          if (kind === 'get') expect(list.found(item) !== null).toBe(has);
          if (kind === 'clear') expect(list.answer(list.clear()).removed).toBe(order.length);
          if (kind === 'pages') {
            const { items, total } = list.answer(list.page({ limit: 1, withTotal: true }));
            expect([names([...items, ...list.answer(list.page({ limit: 9, after: items[0] })).items]), total]).toEqual([
              order,
              order.length,
            ]);
          }

          if (kind === 'clear') dates.clear();
          if (kind === 'add' || kind === 'batch' || kind === 'remove') dates.delete(item);
          if (kind === 'add' || kind === 'batch') dates.set(item, clock.wallMs());
          for (const [old, atMs] of dates)
            if (dates.size > limits.keepNewest! || atMs + limits.expireAfterMs! <= clock.wallMs()) dates.delete(old);
          order = [...new Set(kind === 'move' ? [item, ...order] : [...order, item])].filter((one) => dates.has(one));
          if (watcher) expect(names(watcher.items)).toEqual(order);
        }
        expect(list.items()).toEqual(order);
      },
    );
    await fc.assert(property, { numRuns: 60 });
  });

  it('does not show an evicted item again when a newer one is removed', () => {
    const { list } = listWith({ keepNewest: 2 });
    list.added('a', 'b', 'c');
    list.answer(list.write('c', REMOVE));
    expect(list.items()).toEqual(['b']);
    list.added('d', 'e');
    list.answer(list.writeAll({ remove: ['e'] }));
    expect(list.items()).toEqual(['d']);
  });

  it('treats an expired item as absent in updates, upserts and placements', () => {
    const { list, clock } = listWith({ expireAfterMs: 1_000 }, 'user-maps');
    const expired = <T>(call$: Observable<T>): Observable<T> => {
      list.answer(list.write('tea', setOf({ count: 1, note: 'old' })));
      clock.advance(1_000);
      return call$;
    };
    expect(list.failure(expired(list.write('tea', updateOf({ count: 2 })))).code).toBe('ITEM_NOT_FOUND');
    expect(list.failure(expired(list.write('rice', { ...list.add(), placement: { after: 'tea' } }))).code).toBe(
      'NEIGHBOUR_NOT_FOUND',
    );
    expect(objectIn(list.answer(expired(list.write('tea', upsertOf({ count: 2 }, { isGift: false })))).item)).toEqual({
      count: 2,
      isGift: false,
    });
  });

  it('dates a queued change by its age, and reports one that lands beyond the limits', () => {
    const { list, clock } = listWith({ keepNewest: 2, expireAfterMs: 60_000 });
    const aged = (item: string, ageMs: number) => {
      list.options = { level: 'QUORUM', ageMs } as typeof list.options;
      const reply = list.answer(list.write(item, list.add()));
      list.options = { level: 'QUORUM' };
      return [clock.wallMs() - reply.item!.writtenAtMs, reply.isDiscarded];
    };
    expect(aged('a', 3_600_000)).toEqual([30_000, undefined]);
    list.added('b');
    expect(aged('c', 5_000)).toEqual([5_000, undefined]);
    expect(aged('d', 6_000)).toEqual([6_000, true]);
    expect(aged('b', 9_000)).toEqual([0, undefined]);
    expect(list.items()).toEqual(['b', 'c']);
  });

  it('trims a row of several pages', () => {
    const { list, stored } = listWith({ keepNewest: 450 });
    list.answer(list.writeAll({ add: range(0, 260) }));
    list.answer(list.writeAll({ add: range(260, 260) }));
    expect([list.items(), stored.items()]).toEqual([range(70, 450), range(70, 450)]);
  });

  it('hides the excess from a reader that may not remove it', () => {
    const { list, clock, failEvictions } = listWith({ keepNewest: 3, expireAfterMs: 5_000 });
    list.added('a', 'b', 'c', 'd', 'a', 'e', 'f', 'e');
    list.added('g');
    failEvictions(new TriptychError('ACCESS_DENIED', 'read-only'));
    const [e, , g] = list.itemsInFull();
    expect(list.answer(list.page({ limit: 1, after: e }))).toMatchObject({ items: [{ item: 'f' }], more: true, total: 3 });
    expect(list.answer(list.page({ limit: 2, fromEnd: true, before: g }))).toMatchObject({
      items: [{ item: 'f' }, { item: 'e' }],
      more: false,
    });
    const watcher = list.watch();
    clock.advance(5_000);
    expect(watcher.take()).toEqual(['full e f g', 'removed f', 'removed e', 'removed g']);
    expect(list.watch(watcher.seen).take()).toEqual(['full']);
  });

  it('sends the value of an item that is shown again, although the stream of a large list has dropped it', () => {
    const { list, stored, clock, failEvictions } = listWith({ keepNewest: 100 });
    const valueOf = (item: string): Uint8Array => new TextEncoder().encode(item.padEnd(1_000));
    const add = (item: string): void => {
      stored.answer(stored.writeAll({ add: [{ item, value: valueOf(item) }] }));
      clock.advance(10);
    };
    range(0, 100).forEach(add);
    const watcher = list.watch();
    failEvictions(new TriptychError('ACCESS_DENIED', 'read-only'));
    add('late');
    stored.answer(stored.writeAll({ remove: ['late'] }));
    expect(watcher.take().slice(1)).toEqual(['removed i0 + added late', 'removed late + added i0']);
    expect(watcher.items.map(({ value }) => value)).toEqual(range(0, 100).map(valueOf));
  });

  describe('has memory budgets for all its streams', () => {
    /** Opens 10 streams on a list of 800 items. */
    const open = (keepNewest: number, valueBytes: number, limits$?: Observable<void>) => {
      const value = new Uint8Array(valueBytes);
      const items = range(0, 800).map((item, at) => ({ item, position: item.padEnd(20, '0'), value, writtenAtMs: at }));
      const clock = new SimClock();
      const counts = { lists: 0, watches: 0, trims: 0 };
      const store = Object.assign(new MemoryListStore(clock), {
        watch: () =>
          new Observable<RowEvent>((subscriber) => {
            counts.watches++;
            subscriber.add(() => counts.watches--);
            subscriber.next({ kind: 'full', items, seen: Uint8Array.of(1) });
          }),
        list: () => (counts.trims++, NEVER),
      });
      const known = { all: [{ keepNewest }], mayDelete: () => true };
      const source = { current: () => limits$?.pipe(map(() => known)) ?? known };
      const ports = { store, retention: store.retention, time: new AgreedTime(store.retention, clock), clock, source };
      const streams = new Subscription();
      onTestFinished(() => streams.unsubscribe());
      for (let stream = 0; stream < 10; stream++) {
        const events$ = watchWithinLimits(ports, { table: 'user-sets', row: 'ann' }, serviceContext('test', Infinity));
        streams.add(events$.subscribe(() => counts.lists++));
        clock.advance(10);
      }
      return { counts, clock, streams };
    };

    it('so that those with unsent values wait for each other, and then share one copy', () => {
      const limits$ = new AsyncSubject<void>();
      const { counts, clock, streams } = open(800, 20_000, limits$);
      expect(counts).toEqual({ lists: 0, watches: 3, trims: 0 });
      limits$.next();
      limits$.complete();
      clock.advance(100);
      expect(counts).toEqual({ lists: 10, watches: 10, trims: 0 });
      expect(rowCopies.heldBytes).toBeGreaterThan(0);
      expect(rowCopies.heldBytes).toBeLessThan(800 * 70);
      streams.unsubscribe();
      expect(rowCopies.heldBytes).toBe(0);
    });

    it('so that three of them trim a long list at a time', () =>
      expect(open(799, 1).counts).toMatchObject({ lists: 0, trims: 3 }));
  });

  it('rejects a removal if it cannot evict first, and keeps the token of a retry', () => {
    const { list, failEvictions } = listWith({ keepNewest: 1 });
    list.added('a');
    const pending = list.lose('a', REMOVE, false);
    list.added('b');
    failEvictions(new TriptychError('STORE_WRITE_UNCERTAIN', 'lost'));
    expect(list.failure(list.write('b', REMOVE))).toMatchObject({ applied: 'no' });
    expect(list.failure(list.write('a', REMOVE, pending))).toMatchObject({ applied: 'unknown', pending });
    expect(list.items()).toEqual(['b']);
  });

  it('[F39] lets no item from the future evict a new one', () => {
    const { list, memory, clock } = listWith({ keepNewest: 1 });
    const future = {
      table: list.table,
      row: list.row,
      item: 'future',
      operation: list.add(),
      refreshAtMs: clock.wallMs() + 86_400_000,
    };
    list.answer(memory.write(future, serviceContext('test', Infinity)));
    list.added('a', 'b');
    expect(list.items()).toEqual(['future', 'b']);
  });

  it.each([
    ['an update', updateOf({ count: 2 })],
    ['an upsert', upsertOf({ count: 2 }, {})],
  ])('does not let the retry of %s bring back the value of an erased user', (_, operation) => {
    const { over, memory, clock } = listWith({}, 'user-maps');
    const store = guardedStore({ store: memory }, clock);
    const list = Object.assign(over(limitedStore(store, fixedLimits({ keepNewest: 5 }), clock)), { row: 'ann:cart' });
    list.answer(list.write('tea', setOf({ note: 'private' })));
    const pending = list.lose('tea', operation, false);
    list.answer(eraseUser({ store, clock, random: new SeededRandom(1) }, 'ann', () => serviceContext('test', Infinity)));
    list.answer(list.write('tea', upsertOf({ count: 1 }, {})));
    expect(list.failure(list.write('tea', operation, pending)).code).toBe('RETRY_TOKEN_INVALID');
  });

  it('needs an engine that supports limits', () => {
    const { memory, clock } = listWith({});
    const store = limitedStore(Object.assign(memory, { retention: undefined }), fixedLimits({ keepNewest: 1 }), clock);
    expect(() => store.list({ table: 'user-sets', row: 'ann:history', limit: 1 }, serviceContext('test', Infinity))).toThrow(
      'does not support',
    );
  });
});

it.each([true, false])('a condition finds an expired item absent, if it may be deleted: %s', (mayDelete) => {
  const { over, memory, clock } = listWith({});
  const limits = { all: [{ expireAfterMs: 10_000 }], mayDelete: () => mayDelete };
  const list = over(limitedStore(memory, { ...fixedLimits({}), current: () => limits }, clock));
  list.options = { level: 'QUORUM', condition: (current) => current === null };
  list.answer(list.write('a', list.add()));
  expect(list.endingOf(list.write('a', list.add()))).toEqual(['PRECONDITION_FAILED']);
  clock.advance(20_000);
  list.answer(list.write('a', list.add()));
  expect(list.endingOf(list.write('a', list.add()))).toEqual(['PRECONDITION_FAILED']);
});
