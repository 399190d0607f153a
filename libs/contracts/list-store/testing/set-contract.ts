/** The ListStore contract for last-write-wins tables (bookmarks and ratings), where an add replaces the existing item. */
import { expect } from 'vitest';
import type { Clause } from './contract-clause.js';
import type { ListStoreDriver } from './list-store-driver.js';

export function setContract(clauseOf: Clause): void {
  const clause: Clause = (title, test, promise) =>
    clauseOf(
      title,
      (list) => {
        list.table = 'bookmarks';
        test(list);
      },
      promise,
    );
  const values = (list: ListStoreDriver): string[] => list.itemsInFull().map(({ value }) => new TextDecoder().decode(value));
  const set = (value: string) => ({ kind: 'add', value: new TextEncoder().encode(value) }) as const;

  clause('replaces the value and timestamp of an existing item, and keeps its position', (list) => {
    list.added('a', 'b', 'c');
    const before = list.itemsInFull();
    list.rest();
    const { item } = list.answer(list.write('b', set('later')));
    expect(item).toEqual({ item: 'b', position: before[1]!.position, value: set('later').value, writtenAtMs: item!.writtenAtMs });
    expect(item!.writtenAtMs).toBeGreaterThan(before[1]!.writtenAtMs);
    expect(list.itemsInFull()).toEqual([before[0], item, before[2]]);
    expect(list.found('b')).toEqual(item);
  });

  clause('moves a replaced item if the add has a placement; a plain move keeps the value and timestamp', (list) => {
    list.added('a', 'b');
    const { item } = list.answer(list.write('b', { ...set('later'), placement: 'first' }));
    expect(list.items()).toEqual(['b', 'a']);
    expect([item!.value, list.found('b')]).toEqual([set('later').value, item]);
    const moved = list.answer(list.write('b', { kind: 'move', placement: 'last' })).item;
    expect(list.items()).toEqual(['a', 'b']);
    expect(moved).toEqual({ ...item, position: moved!.position });
  });

  clause('shows the last of several replacements, at every level', (list) => {
    for (const level of list.levels) {
      list.options = { level };
      for (const value of ['1', '2', '3']) {
        list.answer(list.write('a', set(`${level} ${value}`)));
        expect(values(list)).toEqual([`${level} ${value}`]);
      }
    }
  });

  clause('removes an item that was replaced, and adds it again', (list) => {
    list.answer(list.write('a', set('1')));
    list.answer(list.write('a', set('2')));
    list.answer(list.write('a', { kind: 'remove' }));
    expect(list.items()).toEqual([]);
    list.answer(list.write('a', set('3')));
    expect(values(list)).toEqual(['3']);
  });

  clause('shows one of several concurrent values, and the same one to everyone', (list) => {
    const sets = ['1', '2', '3'].map((value) => list.write('a', set(value)));
    let acknowledged = 0;
    for (const set$ of sets) set$.subscribe(() => acknowledged++);
    list.rest();
    const [value] = values(list);
    expect([acknowledged, ['1', '2', '3'].includes(value!)]).toEqual([3, true]);
    for (const level of list.levels) {
      list.options = { level };
      expect(values(list)).toEqual([value]);
    }
  });

  for (const applied of [true, false]) {
    clause(
      `retries a replacement whose reply was lost (applied: ${applied}), and does not undo a later one`,
      (list) => {
        list.answer(list.write('a', set('1')));
        const pending = list.lose('a', set('2'), applied);
        list.answer(list.write('a', set('2'), pending));
        expect(values(list)).toEqual(['2']);
        list.answer(list.write('a', set('3')));
        list.answer(list.write('a', set('2'), pending));
        expect(values(list)).toEqual(['3']);
      },
      'continues writes',
    );

    // An engine may reject such a retry, unless the first attempt was applied.
    for (const removal of ['remove', 'clear'] as const)
      clause(
        `does not let a retried replacement (applied: ${applied}) undo another device's ${removal}`,
        (list) => {
          list.added('a');
          const pending = list.lose('a', set('2'), applied);
          list.rest();
          list.answer<unknown>(removal === 'clear' ? list.clear() : list.write('a', { kind: 'remove' }));
          const retry$ = list.write('a', set('2'), pending);
          if (applied) list.answer(retry$);
          else list.endingOf(retry$);
          expect(list.items()).toEqual([]);
        },
        'continues batches',
      );

    clause(
      `does not let a retried batch (applied: ${applied}) undo another device's removal, and completes its other items`,
      (list) => {
        list.added('a', 'b');
        const batch = { add: ['a', 'b', 'c'] };
        const { pending } = list.lostBatch(list.writeAll(batch), applied);
        list.rest();
        list.answer(list.write('a', { kind: 'remove' }));
        const { results } = list.answer(list.writeAll(batch, pending));
        expect(results.slice(1).map(({ result }) => result)).toEqual(['present', 'added']);
        expect(list.items()).toEqual(['b', 'c']);
      },
      'continues batches',
    );

    clause(
      `permanently overrides a replacement whose reply was lost (applied: ${applied})`,
      (list) => {
        const pending = list.lose('a', set('1'), applied);
        list.answer(list.write('a', set('2'), pending));
        list.answer(list.write('a', set('1'), pending));
        expect(values(list)).toEqual(['2']);
      },
      'continues writes',
    );
  }
}
