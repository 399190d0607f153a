/** The ListStore contract for `get`. */
import { expect } from 'vitest';
import type { Clause } from './contract-clause.js';

export function getContract(clause: Clause): void {
  clause('reads several items in request order, with null for missing items, at every level', (list) => {
    list.added('a', 'b', 'c');
    for (const level of list.levels) {
      list.options = { level };
      const { items } = list.answer(list.get('c', 'ghost', 'a'));
      expect(items).toEqual([list.found('c'), null, list.found('a')]);
      expect(items.map((item) => item?.item)).toEqual(['c', undefined, 'a']);
    }
  });

  clause('rejects a get that is empty, has a duplicate or exceeds 200 items', (list) => {
    const names = Array.from({ length: 201 }, (_, at) => `film-${at}`);
    for (const wanted of [[], ['a', 'b', 'a'], names]) expect(list.endingOf(list.get(...wanted))).toEqual(['REQUEST_INVALID']);
    expect(list.answer(list.get(...names.slice(1))).items).toEqual(Array.from({ length: 200 }, () => null));
  });

  clause('reads all items from one state of the row', (list) => {
    const names = Array.from({ length: 12 }, (_, at) => `film-${at}`);
    const readings: boolean[][] = [];
    let written = 0;
    const writeNext = (): void => {
      if (written < names.length) list.write(names[written]!, list.add()).subscribe(() => (written++, writeNext()));
    };
    writeNext();
    for (let ms = 0; ms < 200; ms++) {
      // Items are requested oldest first, so a non-atomic read could miss an earlier item and still find a later one.
      list.get(...names).subscribe(({ items }) => readings.push(items.map((item) => item !== null)));
      list.clock.advance(1);
    }
    list.rest();
    expect([written, readings.length]).toEqual([names.length, 200]);
    for (const found of readings) expect(found).toEqual(found.toSorted((a, b) => Number(b) - Number(a)));
  });
}
