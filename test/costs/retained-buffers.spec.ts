/** A buffer that outlives the young generation needs a full collection, which delays requests more than any slice of work does. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterAll, expect, it } from 'vitest';
import { SimClock } from '@app/time';
import { Exchange } from '../../libs/nest/src/request/exchange.js';
import { beforeHead } from '../../libs/nest/src/request/response-head.js';
import { LmdbTables } from '../../libs/store/src/adapters/lmdb-table.js';
import { zstdCompressor } from '../../libs/store/src/adapters/zstd-compressor.js';
import { BackgroundScheduler } from '../../libs/store/src/node/background/background-scheduler.js';

setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
const BYTES = 64 * 1024;
const STEPS = 400;

const clock = new SimClock();
const scheduler = new BackgroundScheduler(clock);
const directory = mkdtempSync(join(tmpdir(), 'triptych-retained-'));
const table = new LmdbTables(directory).create();
afterAll(() => new Promise((closed) => table.close(null, closed)).then(() => rmSync(directory, { recursive: true })));
const upload = { method: 'PUT', headers: { 'content-length': '2' }, push() {} };

it.each<[string, (bytes: Buffer) => unknown]>([
  ['the compressor', (bytes) => zstdCompressor.expand(zstdCompressor.compress(bytes), BYTES)],
  ['the scheduler', (bytes) => (scheduler.requestArrived(), scheduler.run('import', () => bytes.length))],
  ['a scan', (bytes) => table.scan({ start: bytes.subarray(0, 1), end: bytes.subarray(0, 2) }, () => {})],
  ['a request', (bytes) => new Exchange({ ...upload, bytes } as never, {} as never, {} as never, clock)],
  ['a response', (bytes) => beforeHead({ writeHead() {}, bytes } as never, () => {})],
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
