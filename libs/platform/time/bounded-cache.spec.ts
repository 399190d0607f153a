import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BoundedCache } from './bounded-cache.js';
import { heapBytesOf } from './heap-bytes.js';

it('holds the most recently used entries that fit its bytes and its count', async () => {
  const empty = new BoundedCache<number, null>({ maxBytes: Infinity });
  empty.set(0, null, 0);
  const [ownBytes, maxBytes, maxEntries] = [empty.bytes, 3_000, 5];
  const step = fc.record({
    kind: fc.constantFrom('set', 'set', 'set', 'set', 'get', 'get', 'peek', 'delete', 'clear'),
    key: fc.nat(7),
    bytes: fc.oneof(fc.nat(500), fc.nat(4_000)),
  });
  const property = fc.property(fc.array(step, { maxLength: 100, size: 'max' }), (steps) => {
    const cache = new BoundedCache<number, number>({ maxBytes, maxEntries });
    /** Oldest first. */
    let model: { key: number; bytes: number }[] = [];
    const total = (): number => model.reduce((sum, { bytes }) => sum + ownBytes + bytes, 0);
    return steps.every(({ kind, key, bytes }) => {
      const [held, others] = [model.filter((one) => one.key === key), model.filter((one) => one.key !== key)];
      if (kind === 'set') cache.set(key, bytes, bytes);
      else cache[kind](key);
      const added = ownBytes + bytes > maxBytes ? [] : [{ key, bytes }];
      model = { set: [...others, ...added], get: [...others, ...held], peek: model, delete: others, clear: [] }[kind];
      while (total() > maxBytes || model.length > maxEntries) model.shift();
      return cache.bytes === total() && cache.size === model.length && model.every((one) => cache.peek(one.key) === one.bytes);
    });
  });
  await fc.assert(property);
});

it('admits a new key into a full cache only when it returns soon', () => {
  const cache = new BoundedCache<string, null>({ maxBytes: 1_000_000 });
  expect(cache.admits('first')).toBe(true);
  cache.set('first', null, 990_000);
  expect(['first', 'again', 'late', 'again'].map((key) => cache.admits(key))).toEqual([true, false, false, true]);
  for (let other = 0; other < 100; other++) cache.admits(`other-${other}`);
  expect(cache.admits('late')).toBe(false);
});

it('weighs nested values, the whole buffer of a view, and cycles', () => {
  const text = 'x'.repeat(10_000);
  const cycle: unknown[] = [text];
  cycle.push(cycle);
  const values = [
    { a: [{ text }] },
    { [text]: 1 },
    new Map([[1, text]]),
    new Set([text]),
    new Uint8Array(10_000).subarray(9_999),
    cycle,
  ];
  for (const value of values) expect(heapBytesOf(value)).toBeGreaterThan(10_000);
});

it('a buffer counts once, however many views of it a value has', () => {
  const message = new Uint8Array(100_000);
  const values = Array.from({ length: 500 }, (_, at) => message.subarray(200 * at, 200 * (at + 1)));
  expect(heapBytesOf(values)).toBeGreaterThan(message.length);
  expect(heapBytesOf(values)).toBeLessThan(3 * message.length);
});
