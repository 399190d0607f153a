/** A buffer that outlives the young generation needs a full collection, which delays requests more than any slice of work does. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { SimClock } from '@app/time';
import { zstdCompressor } from '../../libs/store/src/adapters/zstd-compressor.js';
import { BackgroundScheduler } from '../../libs/store/src/node/background/background-scheduler.js';

setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
const BYTES = 64 * 1024;
const STEPS = 400;

const clock = new SimClock();
const scheduler = new BackgroundScheduler(clock);

it.each<[string, (bytes: Buffer) => unknown]>([
  ['the compressor', (bytes) => zstdCompressor.expand(zstdCompressor.compress(bytes), BYTES)],
  ['the scheduler', (bytes) => (scheduler.requestArrived(), scheduler.run('import', () => bytes.length))],
])('%s retains no buffers of finished work', async (_, work) => {
  // Long-lived collections must be in the old generation.
  work(Buffer.alloc(BYTES));
  gc();
  gc();
  const before = process.memoryUsage().arrayBuffers;
  for (let step = 1; step <= STEPS; step++) {
    work(Buffer.alloc(BYTES, step));
    if (step % 10 > 0) continue;
    clock.advance(1_000);
    await nextTurn();
    gc({ type: 'minor' });
  }
  gc({ type: 'minor' });
  expect((process.memoryUsage().arrayBuffers - before) / (STEPS * BYTES)).toBeLessThan(0.2);
});
