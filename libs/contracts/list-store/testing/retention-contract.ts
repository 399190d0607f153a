/** The ListStore contract for lists with limits. It applies to every store that has `retention`. */
import { expect } from 'vitest';
import { DECLARED_LIST_TABLES, KEEP_DATE } from '@app/contracts';
import type { Clause } from './contract-clause.js';
import { objectIn, setOf, updateOf } from './field-operations.js';
import type { ListStoreDriver } from './list-store-driver.js';

const DAY_MS = 86_400_000;

export function retentionContract(declare: Clause): void {
  const clause: Clause = (title, test, promise) => declare(title, (list) => list.clocks() && test(list), promise);

  clause('reads the clocks of its hosts', (list) => {
    expect(list.clocks()).not.toEqual([]);
    for (const wallMs of list.clocks()!) expect(Math.abs(wallMs - list.clock.wallMs())).toBeLessThan(1_000);
  });

  clause('changes only the date when it refreshes an item of a set, whatever its own clock says', (list) => {
    list.added('a', 'b', 'c');
    const [a, b, c] = list.itemsInFull();
    const writtenAtMs = list.clock.wallMs() + DAY_MS;
    list.options = { level: 'QUORUM', refreshAtMs: writtenAtMs, forLimits: true };
    list.added('a');
    expect(list.answer(list.writeAll({ add: ['b'] })).results).toEqual([{ result: 'present', item: { ...b, writtenAtMs } }]);
    list.options.refreshAtMs = writtenAtMs - 5;
    list.added('a');
    expect(list.itemsInFull()).toEqual([{ ...a, writtenAtMs }, { ...b, writtenAtMs }, c]);
    const { total, estimatedTotal } = list.answer(list.get('a'));
    expect(total ?? estimatedTotal).toBe(3);
  });

  clause('refreshes each add of a batch at its own earlier date, but makes no item older', (list) => {
    const nowMs = list.clock.wallMs();
    const write = (daysAgo: Record<string, number>): void => {
      const add = Object.entries(daysAgo).map(([item, days]) => ({
        item,
        value: list.add().value,
        writtenAtMs: nowMs - days * DAY_MS,
      }));
      list.answer(list.writeAll({ add }));
    };
    list.options = { level: 'QUORUM', refreshAtMs: nowMs, forLimits: true };
    write({ a: 5, b: 3 });
    write({ a: 4, b: 6, c: 9 });
    expect(list.itemsInFull().map(({ writtenAtMs }) => (nowMs - writtenAtMs) / DAY_MS)).toEqual([4, 3, 9]);
  });

  clause('evicts only the named items, and only as they were read', (list) => {
    list.added('a', 'b', 'c');
    const { items, seen } = list.answer(list.page({ limit: 2 }));
    list.options.refreshAtMs = list.clock.wallMs() + 1_000;
    list.added('b');
    list.answer(list.evict(items, seen));
    expect(list.items()).toEqual(['b', 'c']);
    list.added('a');
    list.answer(list.evict(items, seen));
    expect(list.items()).toEqual(['b', 'c', 'a']);
  });

  /** Gives the row the item rice, which is a day old, and makes further updates keep the date. */
  const withOldRice = (list: ListStoreDriver): number => {
    const writtenAtMs = list.clock.wallMs() - DAY_MS;
    list.table = DECLARED_LIST_TABLES.map;
    list.options = { level: 'QUORUM', refreshAtMs: writtenAtMs, forLimits: true };
    while (list.endingOf(list.write('rice', updateOf({ count: 0 })))[0] === 'STORE_TABLE_UNKNOWN') list.rest();
    list.answer(list.write('rice', setOf({ count: 1, unit: 'kg' })));
    list.options.refreshAtMs = KEEP_DATE;
    return writtenAtMs;
  };

  clause(
    '[F56] keeps the date through an update that asks for that, after a move and after a refresh',
    (list) => {
      const writtenAtMs = withOldRice(list);
      const watching = list.watch();
      list.answer(list.write('rice', { kind: 'move', placement: 'first' }));
      for (const count of [3, 2])
        expect(list.answer(list.write('rice', updateOf({ count }))).item).toMatchObject({ writtenAtMs });
      list.settle();
      expect([objectIn(list.found('rice')), list.found('rice')!.writtenAtMs]).toEqual([{ count: 2, unit: 'kg' }, writtenAtMs]);
      expect(watching.items).toEqual(list.itemsInFull());
      watching.subscription.unsubscribe();
      list.options.refreshAtMs = writtenAtMs + 5;
      list.answer(list.write('rice', updateOf({ unit: 'g' })));
      list.options.refreshAtMs = KEEP_DATE;
      list.answer(list.write('rice', updateOf({ unit: 'lb' })));
      expect([objectIn(list.found('rice')), list.found('rice')!.writtenAtMs]).toEqual([
        { count: 2, unit: 'lb' },
        writtenAtMs + 5,
      ]);
    },
    'updates fields',
  );

  clause(
    '[F56] keeps the date through conditional updates, each of which sees the one before',
    (list) => {
      const writtenAtMs = withOldRice(list);
      const ifCount = (count: number): void => {
        list.options = { ...list.options, condition: (now) => Object(objectIn(now)).count === count };
      };
      for (const count of [1, 2]) {
        ifCount(count);
        list.answer(list.write('rice', updateOf({ count: count + 1 })));
      }
      expect(list.failure(list.write('rice', updateOf({ count: 9 }))).code).toBe('PRECONDITION_FAILED');
      expect([objectIn(list.found('rice')), list.found('rice')!.writtenAtMs]).toEqual([{ count: 3, unit: 'kg' }, writtenAtMs]);
    },
    'updates fields',
  );

  clause(
    '[F56] lets a late update that keeps the date neither undo a refresh nor bring back an item',
    (list) => {
      const writtenAtMs = withOldRice(list) + 5;
      const [first, second] = [
        list.lose('rice', updateOf({ count: 2, done: true }), false),
        list.lose('rice', updateOf({ count: 3 }), false),
      ];
      list.options.refreshAtMs = writtenAtMs;
      list.answer(list.write('rice', updateOf({ count: 4 })));
      list.options.refreshAtMs = KEEP_DATE;
      list.answer(list.write('rice', first.operation, first));
      expect([objectIn(list.found('rice')), list.found('rice')!.writtenAtMs]).toEqual([
        { count: 4, unit: 'kg', done: true },
        writtenAtMs,
      ]);
      list.answer(list.write('rice', { kind: 'remove' }));
      list.answer(list.write('rice', second.operation, second));
      expect(list.items()).toEqual([]);
    },
    'updates fields',
  );

  clause(
    "[F56] does not give an item the date of the session's pending update of another item",
    (list) => {
      const writtenAtMs = withOldRice(list);
      list.options.refreshAtMs = list.clock.wallMs();
      list.answer(list.write('tea', setOf({ count: 1 })));
      const { seen } = list.lost('tea', updateOf({ count: 2 }), false);
      list.options = { level: 'QUORUM', seen: seen!, refreshAtMs: KEEP_DATE };
      list.answer(list.write('rice', updateOf({ count: 2 })));
      expect(list.found('rice')!.writtenAtMs).toBe(writtenAtMs);
    },
    'updates fields',
  );

  clause(
    'does not let the retry of a refreshing update bring back a removed item',
    (list) => {
      list.table = DECLARED_LIST_TABLES.map;
      list.options.refreshAtMs = list.clock.wallMs();
      // An engine may activate the table and then the format on their first use.
      while (list.endingOf(list.write('rice', updateOf({ count: 0 })))[0] === 'STORE_TABLE_UNKNOWN') list.rest();
      list.answer(list.write('rice', setOf({ count: 1 })));
      const pending = list.lose('rice', updateOf({ count: 2 }), false);
      list.answer(list.write('rice', { kind: 'remove' }));
      list.endingOf(list.write('rice', pending.operation, pending));
      expect(list.items()).toEqual([]);
    },
    'continues writes',
  );
}
