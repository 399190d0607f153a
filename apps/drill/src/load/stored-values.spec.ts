import { HistoryRecorder, type Level, type Operation } from '@app/history';
import { expect, it } from 'vitest';
import { itemsIn } from './checked-list.js';
import { storedFormOf, StoredValues } from './stored-values.js';

function listOf(kind: 'set' | 'map', regions?: string[]) {
  let nowMs = 0;
  const recorder = new HistoryRecorder(() => nowMs++);
  const values = new StoredValues({ list: { name: 'cart', kind, body: '{}' }, regions });
  const by = { session: 's', user: 'ann' };
  return {
    /** @param value undefined for a move. `outcome` is null while the write is in flight. */
    write: (value: unknown, outcome: Operation['outcome'] | null = 'acknowledged'): void => {
      const record = recorder.beginWrite({ ...by, level: 'QUORUM', kind: value === undefined ? 'move' : 'add', film: 'x' });
      values.noteWrite(record, JSON.stringify({ value }));
      if (outcome !== null) recorder.ended(record, outcome);
    },
    /** Returns the number of findings so far. */
    read: (value: unknown, level: Level = 'QUORUM'): number => {
      values.check(recorder.beginRead({ ...by, level }), [{ id: 'x', value }]);
      return values.findings.length;
    },
  };
}

it.each([
  [{ quantity: 3 }, { isGift: false, quantity: 3 }, true],
  [{ sku: ' ab ', size: '3' }, { sku: 'AB', size: 3 }, true],
  [{ quantity: 3 }, { quantity: 1 }, false],
  [{ quantity: 3 }, null, false],
  [{ note: null }, {}, false],
  [{ tags: ['a'] }, { tags: ['a', 'b'] }, false],
  [{}, [], false],
])('compares %j with the stored %j', (sent, stored, isSame) => expect(storedFormOf(sent, stored) !== null).toBe(isSame));

it.each([
  ['a quorum read of a map', 'map', 'QUORUM', undefined, 1],
  ['a read at ONE', 'map', 'ONE', undefined, 0],
  ['another region', 'map', 'QUORUM', ['us', 'eu'], 0],
  ['a set', 'set', 'QUORUM', undefined, 0],
] as const)('knows whether %s may show an earlier value', (_, kind, level, regions, findings) => {
  const { write, read } = listOf(kind, regions && [...regions]);
  for (const value of [1, 2]) write(value);
  expect([read(2, level), read(1, level), read(1, level)]).toEqual([0, findings, findings]);
  expect(read(3, level)).toBe(1);
});

it.each([
  ['unknown', 0],
  [null, 0],
  ['refused', 1],
] as const)('knows whether a write with the outcome %s may replace a later one', (outcome, findings) => {
  const { write, read } = listOf('map');
  write(1, outcome);
  write(2);
  expect(read(1)).toBe(findings);
});

it('lets only a concurrent move carry an earlier value on', () => {
  const { write, read } = listOf('map');
  write(1);
  write(undefined, 'unknown');
  write(2);
  expect(read(1)).toBe(0);
  const later = listOf('map');
  for (const value of [1, 2, undefined]) later.write(value);
  expect(later.read(1)).toBe(1);
});

it('notices a change of case that the schema does not always make', () => {
  const { write, read } = listOf('set');
  write('ab');
  expect([read('ab'), read('AB')]).toEqual([0, 1]);
});

it('reads the device of each favorite, and knows what is not a page', () => {
  const items = [{ zone: 'a', device: 'tv' }, { zone: null, device: null }, undefined, { device: 'pad' }].map(
    (addedFrom, at) => ({ filmId: `f${at}`, addedAt: 'now', addedFrom }),
  );
  expect(itemsIn(JSON.stringify({ items }), undefined)?.map(({ value }) => value)).toEqual(['tv', null, undefined, 'pad']);
  for (const list of [undefined, { name: 'cart' }])
    for (const body of ['', '{"error":1}']) expect(itemsIn(body, list)).toBeNull();
});
