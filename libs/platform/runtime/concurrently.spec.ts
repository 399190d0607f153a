import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { concurrently } from './concurrently.js';

it('respects the concurrency limit, and returns the results in the order of the items', async () => {
  let [running, peak] = [0, 0];
  const results = await concurrently([3, 1, 2, 0, 1], 2, async (turns, index) => {
    peak = Math.max(peak, ++running);
    for (let turn = 0; turn < turns; turn++) await nextIteration();
    running--;
    return `${index}:${turns}`;
  });
  expect([peak, results]).toEqual([2, ['0:3', '1:1', '2:2', '3:0', '4:1']]);
});

it('starts no call after a failure, and rejects only when the calls in flight have ended', async () => {
  const ended: number[] = [];
  const calls = concurrently([0, 1, 2, 3], 2, async (item) => {
    await nextIteration();
    if (item === 0) throw new Error('failed');
    await nextIteration();
    ended.push(item);
  });
  await expect(calls).rejects.toThrow('failed');
  expect(ended).toEqual([1]);
});

it('rejects if the items cannot be read', async () => {
  async function* items(): AsyncGenerator<number> {
    yield 1;
    throw new Error('damaged');
  }
  await expect(concurrently(items(), 3, async () => {})).rejects.toThrow('damaged');
});
