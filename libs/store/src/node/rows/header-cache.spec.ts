import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { EMPTY_HEADER, type RowHeader } from '../../core/row/row-header.js';
import { HeaderCache } from './header-cache.js';

const header = (isDamaged = false): RowHeader => ({ ...EMPTY_HEADER, isDamaged });

const LIMITS = { lasting: { maxBytes: 1e6, maxEntries: 3 }, brief: { maxBytes: 1e6, maxEntries: 2 } };

function fullCache() {
  const cache = new HeaderCache(LIMITS);
  for (const id of ['a', 'b', 'c']) cache.set(id, header());
  let others = 0;
  const passTime = () => {
    for (let count = 0; count < 4; count++) cache.set(`other-${others++}`, header());
  };
  return { cache, passTime, held: (...ids: string[]) => ids.filter((id) => cache.get(id) !== undefined) };
}

it('returns the latest header of a row or none, and always the one that was just set', async () => {
  const steps = fc.array(fc.record({ row: fc.nat(11), isDamaged: fc.nat(7).map((n) => n === 0) }), {
    maxLength: 200,
    size: 'max',
  });
  await fc.assert(
    fc.property(steps, (changes) => {
      const cache = new HeaderCache(LIMITS);
      const latest = new Map<string, RowHeader>();
      for (const { row, isDamaged } of changes) {
        const id = String(row);
        latest.set(id, header(isDamaged));
        cache[isDamaged ? 'pin' : 'set'](id, latest.get(id)!);
        const held = [...latest.keys()].filter((each) => cache.get(each) !== undefined);
        const unpinned = held.filter((each) => !latest.get(each)!.isDamaged);
        if (!held.includes(id) || unpinned.length > 7 || held.some((each) => cache.get(each) !== latest.get(each))) return false;
      }
      return true;
    }),
  );
});

it('hashes a cached header once, and never returns the digest of another header', () => {
  const cache = new HeaderCache();
  const hasher = { digest: vi.fn<(of: RowHeader) => Uint8Array>(({ itemCount }) => Uint8Array.of(itemCount)) };
  const [first, second] = [1, 2].map((itemCount) => ({ ...EMPTY_HEADER, itemCount })) as [RowHeader, RowHeader];
  const digests = (...headers: RowHeader[]) => headers.map((each) => cache.digest('a', each, hasher)[0]);
  cache.set('a', first);
  expect(digests(first, second, first)).toEqual([1, 2, 1]);
  expect(hasher.digest).toHaveBeenCalledTimes(2);
  cache.set('a', second);
  expect(digests(first, second, second)).toEqual([1, 2, 2]);
  expect(hasher.digest).toHaveBeenCalledTimes(4);
});

it('rows that are used once do not evict others, however often their request changes them', () => {
  const { cache, passTime, held } = fullCache();
  cache.set('once', header());
  cache.set('once', header());
  passTime();
  expect(held('a', 'b', 'c', 'once')).toEqual(['a', 'b', 'c']);
});

it('a row that returns replaces the oldest row', () => {
  const { cache, passTime, held } = fullCache();
  for (let visit = 0; visit < 2; visit++) {
    cache.set('again', header());
    passTime();
  }
  expect(held('a', 'b', 'c', 'again')).toEqual(['b', 'c', 'again']);
});

it('a pinned header stays until the next header of its row is set', () => {
  const { cache, held } = fullCache();
  const evictAll = (): void => {
    for (let visit = 0; visit < 20; visit++) cache.set(`returning-${visit % 10}`, header());
  };
  cache.pin('a', header(true));
  evictAll();
  expect(held('a', 'b', 'c')).toEqual(['a']);
  cache.set('a', header(true));
  evictAll();
  expect(held('a')).toEqual([]);
});

it('soon holds thousands of rows that are read in a cycle, as watched rows are', () => {
  const cache = new HeaderCache();
  const missesOf = (name: string, count: number): number => {
    const ids = Array.from({ length: count }, (_, index) => `${name}-${index}`);
    return ids.filter((id) => cache.get(id) === undefined && (cache.set(id, EMPTY_HEADER), true)).length;
  };
  missesOf('earlier', 12_345);
  expect([1, 2, 3, 4].map(() => missesOf('watched', 8_000)).at(-1)).toBe(0);
});
