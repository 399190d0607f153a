import { expect, it } from 'vitest';
import type { Operation, WriteOperation } from './history.js';
import { checkRegionHistory } from './region-rules.js';
import { read, write } from './testing/histories.js';
import { checkTokens } from './token-rules.js';

it('reports an item that a retry brings back, unless the retry overlaps the removal or its add found no item', () => {
  const rulesOf = (retriedMs: number, ...before: Operation[]) =>
    checkTokens([
      ...before,
      write('add', 2, 9, { device: 'phone', lost: { failedMs: 3, retriedMs } }),
      write('remove', 4, 6, { device: 'tv' }),
      read(10, 11, ['x']),
    ]).map(({ rule }) => rule);
  expect([rulesOf(7, write('add', 0, 1)), rulesOf(5, write('add', 0, 1)), rulesOf(7)]).toEqual([['retry-undid-removal'], [], []]);
});

it('excuses the retry of an add that skipped the read only if the add was allowed to skip it', () => {
  const countOf = (more: Partial<WriteOperation>) =>
    checkTokens([
      write('add', 0, 1),
      write('add', 2, 9, { device: 'phone', lost: { failedMs: 3, retriedMs: 7, skippedRead: true }, ...more }),
      write('remove', 4, 6, { device: 'tv' }),
      read(10, 11, ['x']),
    ]).length;
  const others = [{ value: 'v' }, { hasPlacement: true }, { level: 'LINEARIZABLE' }, { device: 'tv' }] as const;
  expect([{}, ...others].map(countOf)).toEqual([0, 1, 1, 1, 1]);
});

it("reports an item that survives a removal in another region, if it is among the device's last four adds", () => {
  const rulesOf = (films: string, device: string) => {
    const adds = films.split('').map((film, at) => write('add', 2 * at, 2 * at + 1, { film, device, regions: ['a'] }));
    const later = [write('remove', 20, 21, { device: 'tv', regions: ['b'] }), read(22, 23, ['x'], { regions: ['b'] })];
    return checkRegionHistory([...adds, ...later], []).map(({ rule }) => rule);
  };
  expect([rulesOf('xabc', 'tv'), rulesOf('xabcd', 'tv'), rulesOf('x', 'phone')]).toEqual([['removed-came-back'], [], []]);
});

it('accepts a lost add that its device overrode in another region, but only until that write has arrived', () => {
  const history = [
    write('add', 0, 9, { device: 'tv', regions: ['a'], lost: { failedMs: 1, retriedMs: 8 } }),
    write('remove', 2, 3, { device: 'tv', regions: ['b'] }),
    write('remove', 4, 5, { device: 'tv', regions: ['a'] }),
    read(20, 21, ['x'], { regions: ['a'] }),
  ];
  const countOf = (atMs: number) => checkRegionHistory(history, [{ region: 'a', from: 'b', atMs, watermarkMs: 4 }]).length;
  expect([countOf(30), countOf(10)]).toEqual([0, 2]);
});
