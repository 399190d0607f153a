/** A buffer that outlives the young generation needs a full collection, which delays requests more than any slice of work does. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { firstValueFrom, map } from 'rxjs';
import { afterAll, expect, it } from 'vitest';
import { SimClock } from '@app/time';
import { Exchange } from '../../libs/nest/src/request/exchange.js';
import { beforeHead } from '../../libs/nest/src/request/response-head.js';
import { LmdbTables } from '../../libs/store/src/adapters/lmdb-table.js';
import { ServedBackups, type ServedBackupsPorts } from '../../libs/store/src/adapters/served-backups.js';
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
    await nextIteration();
    gc({ type: 'minor' });
  }
  gc({ type: 'minor' });
  expect((process.memoryUsage().arrayBuffers - before) / (STEPS * BYTES)).toBeLessThan(0.2);
});

it('the pieces of a backup do not pile up until the young generation is full', async () => {
  const piece = { kind: 'read', run: 'first', name: 'checkpoint-0000000000000001', offset: 0, length: 4 * BYTES };
  writeFileSync(join(directory, piece.name), Buffer.alloc(piece.length));
  const backups = new ServedBackups({ directory, clock, scheduler } as Partial<ServedBackupsPorts> as ServedBackupsPorts);
  backups.answer({ kind: 'begin', run: piece.run });
  gc();
  gc();
  const before = process.memoryUsage().arrayBuffers;
  let mostBytes = 0;
  for (let step = 0; step < STEPS; step++) {
    // A connection copies each piece.
    await firstValueFrom(backups.answer(piece).pipe(map((bytes) => Buffer.from(bytes as Uint8Array).length)));
    mostBytes = Math.max(mostBytes, process.memoryUsage().arrayBuffers - before);
  }
  backups.close();
  expect(mostBytes).toBeLessThan(16e6);
});
