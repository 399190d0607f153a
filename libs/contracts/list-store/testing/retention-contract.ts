/** The ListStore contract for lists with limits. It applies to every store that has `retention`. */
import { expect } from 'vitest';
import { DECLARED_LIST_TABLES } from '@app/contracts';
import type { Clause } from './contract-clause.js';
import { setOf, updateOf } from './field-operations.js';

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
