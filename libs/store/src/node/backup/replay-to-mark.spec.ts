import { SeededRandom, SimClock } from '@app/time';
import { beforeEach, expect, it } from 'vitest';
import { zstdCompressor } from '../../adapters/zstd-compressor.js';
import { markBatch } from '../../core/backup/mark.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { openMemoryEngine } from '../../testing/memory-engine.js';
import { MemoryTables } from '../../testing/memory-table.js';
import { SimDisk } from '../../testing/sim-disk.js';
import { filesOf } from '../../testing/test-backup.js';
import { errorWith } from '../../../../contracts/src/testing/error-with.js';
import { placeMark } from './place-mark.js';
import { replayToMark } from './replay-to-mark.js';

let clock: SimClock;
let disk: SimDisk;
let engine: StorageEngine;

beforeEach(() => {
  clock = new SimClock();
  disk = new SimDisk(clock, new SeededRandom(1));
  engine = openMemoryEngine({ disk, clusterId: 'c', nodeId: 'n' }).engine;
});

const put = (name: string): void => write([{ key: Buffer.from(name), value: Buffer.from('1') }]);

function write(batch: Parameters<StorageEngine['write']>[0]): void {
  let isSettled = false;
  engine.write(batch, () => (isSettled = true));
  clock.runUntil(() => isSettled, 1_000);
}

function namesAt(mark: string): string[] {
  const table = new MemoryTables(new SimDisk(clock, new SeededRandom(2)).mount()).create();
  const names = disk
    .names()
    .filter((name) => name.startsWith('log-'))
    .sort();
  for (const _ of replayToMark({ disk: filesOf(disk), compressor: zstdCompressor }, names, mark, table));
  const found: string[] = [];
  table.scan({ start: Buffer.alloc(1), end: Buffer.alloc(1, 0xff) }, (key) => void found.push(Buffer.from(key).toString()));
  return found;
}

it('[B1] ends at the mark, even in the middle of a segment, and leaves no trace of the mark', () => {
  put('a');
  write(markBatch({ id: 'first', sentAtMs: 1 }));
  put('b');
  write(markBatch({ id: 'second', sentAtMs: 2 }));
  put('c');
  expect(disk.names().filter((name) => name.startsWith('log-'))).toHaveLength(1);
  expect(namesAt('first')).toEqual(['a']);
  expect(namesAt('second')).toEqual(['a', 'b']);
  expect(() => namesAt('third')).toThrow(
    errorWith('STORE_RECORD_CORRUPT', 'backup-incomplete', 'the log ends before the restore point'),
  );
});

it('[B1] a placed mark is in a segment that never changes again, also while others write', () => {
  put('a');
  let segment = '';
  placeMark(engine, { id: 'first', sentAtMs: 1 }, (_, name) => (segment = name));
  for (let i = 0; i < 20 && segment === ''; i++) {
    engine.write([{ key: Buffer.from(`b${i}`), value: Buffer.from('1') }], () => {});
    clock.advance(0.1);
  }
  clock.runUntil(() => segment !== '', 1_000);
  const closed = filesOf(disk).read(segment);
  put('c');
  clock.advance(100);
  expect(filesOf(disk).read(segment)).toEqual(closed);
  expect(disk.names().filter((name) => name.startsWith('log-'))).toHaveLength(2);
  expect(namesAt('first')).not.toContain('c');
});
