/** The ListStore contract for `addAll`. */
import { expect } from 'vitest';
import type { Clause } from './contract-clause.js';

const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `film-${at}`);

export function addAllContract(clause: Clause): void {
  clause('adds many items at once, appending them in order and leaving existing items unchanged', (list) => {
    list.added('a', 'b');
    const before = list.itemsInFull();
    expect(list.endingOf(list.addAll('z', 'b', 'y', 'c'))).toEqual(['value', 'complete']);
    expect(list.items()).toEqual(['a', 'b', 'z', 'y', 'c']);
    expect(list.itemsInFull().slice(0, 2)).toEqual(before);
    expect(new Set(list.itemsInFull().map(({ value }) => String(value))).size).toBe(5);
  });

  clause('keeps the timestamp and order of each item in a batch', (list) => {
    const dates = [3_000, 1_000, 2_000];
    list.answer(list.addAll(...['a', 'b', 'c'].map((item, at) => ({ item, writtenAtMs: dates[at]! }))));
    expect(list.itemsInFull().map(({ item, writtenAtMs }) => [item, writtenAtMs])).toEqual([
      ['a', 3_000],
      ['b', 1_000],
      ['c', 2_000],
    ]);
  });

  clause('succeeds when every item in a batch already exists', (list) => {
    list.added('a', 'b');
    const before = list.itemsInFull();
    expect(list.endingOf(list.addAll('b', 'a'))).toEqual(['value', 'complete']);
    expect(list.itemsInFull()).toEqual(before);
  });

  clause('replaces a batch of items in place in a last-write-wins table', (list) => {
    list.table = 'catalog';
    list.added('a', 'b');
    const before = list.itemsInFull();
    list.answer(list.addAll('b', 'c', 'a'));
    expect(list.items()).toEqual(['a', 'b', 'c']);
    for (const { item, position, value } of before) {
      const now = list.found(item)!;
      expect(now.position).toBe(position);
      expect(now.value).not.toEqual(value);
    }
  });

  for (const table of ['favorites', 'catalog']) {
    clause(`replaces an item of ${table} in place with a dated one, unless that would make it older`, (list) => {
      list.table = table;
      list.answer(list.addAll(...['a', 'b', 'c'].map((item) => ({ item, writtenAtMs: 2_000 }))));
      const [a, ...before] = list.itemsInFull();
      list.answer(list.addAll(...['a', 'b', 'c'].map((item, at) => ({ item, writtenAtMs: 1_999 + at }))));
      const [kept, ...replaced] = list.itemsInFull();
      expect(kept).toEqual(a);
      expect(replaced).toMatchObject(before.map(({ item, position }, at) => ({ item, position, writtenAtMs: 2_000 + at })));
      for (const [at, { value }] of replaced.entries()) expect(value).not.toEqual(before[at]!.value);
    });

    clause(`adds an old item to ${table} after its removal`, (list) => {
      list.table = table;
      list.added('a');
      list.answer(list.write('a', { kind: 'remove' }));
      list.answer(list.addAll({ item: 'a', writtenAtMs: 1_000 }, { item: 'b', writtenAtMs: 1_000 }));
      expect(list.itemsInFull()).toMatchObject(['a', 'b'].map((item) => ({ item, writtenAtMs: 1_000 })));
    });

    clause(`adds to ${table} with onlyIfNew only if the row has none of the items`, (list) => {
      list.table = table;
      list.added('a', 'b', 'gone');
      list.answer(list.write('gone', { kind: 'remove' }));
      const before = list.itemsInFull();
      expect(list.answer(list.addAllIfNew('c', 'b')).isSkipped).toBe(true);
      expect(list.itemsInFull()).toEqual(before);
      expect(list.answer(list.addAllIfNew('gone', 'c')).isSkipped).toBeUndefined();
      expect(list.items()).toEqual(['a', 'b', 'gone', 'c']);
    });
  }

  clause('rejects a batch that is empty, has a duplicate or exceeds 200 items, and adds nothing', (list) => {
    for (const wanted of [[], ['a', 'b', 'a'], names(201)])
      expect(list.endingOf(list.addAll(...wanted))).toEqual(['REQUEST_INVALID']);
    expect(list.items()).toEqual([]);
  });
}
