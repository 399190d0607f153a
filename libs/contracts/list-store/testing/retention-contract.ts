/** The ListStore contract for lists with limits. It applies to every store that has `retention`. */
import { expect } from 'vitest';
import type { Clause } from './contract-clause.js';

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
    list.terms = { level: 'QUORUM', refreshAtMs: writtenAtMs, forLimits: true };
    list.added('a');
    expect(list.answer(list.writeAll({ add: ['b'] })).results).toEqual([{ result: 'present', item: { ...b, writtenAtMs } }]);
    list.terms.refreshAtMs = writtenAtMs - 5;
    list.added('a');
    expect(list.itemsInFull()).toEqual([{ ...a, writtenAtMs }, { ...b, writtenAtMs }, c]);
    const { total, estimatedTotal } = list.answer(list.get('a'));
    expect(total ?? estimatedTotal).toBe(3);
  });

  clause('evicts only the named items, and only as they were read', (list) => {
    list.added('a', 'b', 'c');
    const { items, seen } = list.answer(list.page({ limit: 2 }));
    list.terms.refreshAtMs = list.clock.wallMs() + 1_000;
    list.added('b');
    list.answer(list.evict(items, seen));
    expect(list.items()).toEqual(['b', 'c']);
    list.added('a');
    list.answer(list.evict(items, seen));
    expect(list.items()).toEqual(['b', 'c', 'a']);
  });
}
