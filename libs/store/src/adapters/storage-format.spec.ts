/**
 * Tests the on-disk formats. test/compatibility/golden/storage contains the data directories of killed processes, each with a checkpoint and
 * the log that follows it. The checkpoint has version 1 in v1, and version 2 in the other directories. The directory format is 2
 * in v3, and 3 in v4.
 *
 * Every supported version must open, and any change to the bytes requires a new version. Set TRIPTYCH_WRITE_GOLDEN=1 to rewrite
 * the newest directory.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SeededRandom, SimClock } from '@app/time';
import { afterAll, describe, expect, it } from 'vitest';
import { decodeGroup, encodeFileHeader, GroupWriter, type WriteBatch } from '../core/codec/log-record.js';
import { CheckpointWriter } from '../node/storage/checkpoint-file.js';
import type { OpenedEngine } from '../node/storage/log-engine.js';
import { MemoryTable } from '../testing/memory-table.js';
import { SimDisk } from '../testing/sim-disk.js';
import { openLmdbEngine } from './lmdb-engine.js';
import { BackgroundScheduler } from '../node/background/background-scheduler.js';

const GOLDEN = fileURLToPath(new URL('../../../../test/compatibility/golden/storage', import.meta.url));
const NEWEST = join(GOLDEN, 'v4');
const WALL_MS = 1_700_000_000_000;
const CHECKPOINT = 'checkpoint-0000000000000003';

const put = (key: string, value: string) => ({ key: Buffer.from(key), value: Buffer.from(value) });
const BATCHES: readonly WriteBatch[] = [
  [put('user:7', 'header'), put('user:7/film:42', 'queued')],
  [put('user:7/film:43', ''), { key: Buffer.from('user:7/film:42'), value: null }],
  [put('\xff', 'the last key')],
  [put('user:7', 'header again')],
  [put('user:8', 'after the checkpoint'), { key: Buffer.from('nothing'), value: null }],
];
const CONTENT = { 'user:7': 'header again', 'user:7/film:43': '', 'user:8': 'after the checkpoint', '\xff': 'the last key' };

const scratch = fs.mkdtempSync(join(tmpdir(), 'triptych-format-'));
afterAll(() => fs.rmSync(scratch, { recursive: true }));

async function write({ engine }: OpenedEngine, batch: WriteBatch): Promise<void> {
  await new Promise<void>((resolve, reject) => engine.write(batch, (error) => (error === undefined ? resolve() : reject(error))));
}

const clock = new SimClock(WALL_MS);
const open = (directory: string, logBytesToCheckpoint = Infinity) =>
  openLmdbEngine({
    directory,
    clusterId: 'golden',
    nodeId: 'a1',
    clock,
    settings: { checkpoint: { minLogBytes: logBytesToCheckpoint, sizeShare: 0 } },
  });

async function writeGolden(): Promise<void> {
  const directory = join(scratch, 'golden');
  const opened = open(directory, 130);
  for (const batch of BATCHES.slice(0, 3)) await write(opened, batch);
  while (opened.engine.stats().checkpoints === 0) await new Promise((resolve) => setImmediate(resolve));
  for (const batch of BATCHES.slice(3)) await write(opened, batch);
  fs.rmSync(NEWEST, { recursive: true, force: true });
  fs.mkdirSync(NEWEST, { recursive: true });
  for (const name of fs.readdirSync(directory))
    if (/^(identity|log|checkpoint)/.test(name)) fs.copyFileSync(join(directory, name), join(NEWEST, name));
  await new Promise((resolve) => opened.engine.close(resolve));
}
if (process.env['TRIPTYCH_WRITE_GOLDEN']) await writeGolden();

const golden = (name: string) => fs.readFileSync(join(NEWEST, name));

describe('the formats on disk', () => {
  it.each(['v1', 'v2', 'v3', 'v4'])('[S11] are read: a directory of %s recovers to what was written', async (version) => {
    const directory = join(scratch, version);
    fs.cpSync(join(GOLDEN, version), directory, { recursive: true });
    const { engine, recovery } = open(directory);
    // Opening upgrades the directory to format 3, because older releases cannot read what is written from now on.
    expect(JSON.parse(fs.readFileSync(join(directory, 'identity.json'), 'utf8'))).toMatchObject({ format: 3 });
    expect(recovery).toEqual({
      method: 'checkpoint',
      reason: 'the directory is a copy',
      isNew: false,
      cleanStop: false,
      sameDirectory: false,
      durableLsn: 5,
      replayedBatches: 2,
      tornBytes: 0,
      isCut: false,
      wasPeriodic: false,
    });
    const content: Record<string, string> = {};
    engine.scan({ start: new Uint8Array(0), end: Buffer.alloc(8, 0xff) }, (key, value) => {
      content[Buffer.from(key).toString('latin1')] = Buffer.from(value!).toString();
    });
    await new Promise((resolve) => engine.close(resolve));
    expect(content).toEqual(
      Object.fromEntries(Object.entries(CONTENT).map(([key, value]) => [Buffer.from(key).toString('latin1'), value])),
    );
  });

  it('have not changed: a log of the same batches has the same bytes', () => {
    const groups = BATCHES.map((batch, index) => groupOf(index + 1, batch));
    // Starting a checkpoint ends the current log segment.
    const segments = {
      'log-0000000000000001': [encodeFileHeader('log', 1), ...groups.slice(0, 3)],
      'log-0000000000000004': [encodeFileHeader('log', 4), ...groups.slice(3)],
    };
    for (const [name, parts] of Object.entries(segments))
      expect(Buffer.concat(parts).toString('hex')).toBe(golden(name).toString('hex'));
  });

  it('have not changed: a checkpoint of the same batches has the same bytes, apart from compression', () => {
    // Compressed output differs between Zstandard versions, so this compressor leaves the bytes unchanged.
    const compressor = { compress: (bytes: Uint8Array) => Uint8Array.from(bytes), expand: (bytes: Uint8Array) => bytes };
    const clock = new SimClock(WALL_MS);
    const disk = new SimDisk(clock, new SeededRandom(1)).mount();
    const table = new MemoryTable(disk);
    for (const [index, batch] of BATCHES.slice(0, 3).entries()) table.apply(decodeGroup(groupOf(index + 1, batch), 0)!.mutations);
    let outcome: Error | undefined | null = null;
    const atIterationEnd = (task: () => void) => void clock.after(0, task);
    new CheckpointWriter(
      {
        disk,
        compressor,
        table,
        name: CHECKPOINT,
        pieceBytes: 64 * 1024,
        reserveBytes: 0,
        durableLsn: () => 3,
        whenSynced: (synced) => synced(),
        onDamage: () => {},
        wallMs: () => WALL_MS,
        atIterationEnd,
        scheduler: () => new BackgroundScheduler(clock),
      },
      (error) => (outcome = error),
    );
    clock.advance(1000);
    expect(outcome).toBeUndefined();
    const older = fs.readFileSync(join(GOLDEN, 'v1', CHECKPOINT)).toString('hex');
    const [group, end] = [older.slice(48, 208), older.slice(208)];
    const header = '5452495054434b50' + '00000002' + '0000000000000003' + 'c17b2986';
    const frame = 'f55a4750' + '00000051' + 'fac48316' + '50' + group;
    const sum = 'f55a4750' + '00000001' + 'b45297a8' + '50';
    expect(Buffer.from(disk.read(CHECKPOINT)).toString('hex')).toBe(header + frame + sum + end);
  });

  it('have not changed: the identity of a directory', async () => {
    const directory = join(scratch, 'identity');
    const { engine } = open(directory);
    await new Promise((resolve) => engine.close(resolve));
    const text = fs.readFileSync(join(directory, 'identity.json'), 'utf8');
    const withoutOwnFacts = (identity: string) => identity.replace(/"fingerprint":"[^"]*","cleanStopLsn":\w+/, '');
    expect(withoutOwnFacts(text)).toBe(withoutOwnFacts(golden('identity.json').toString()));
  });
});

function groupOf(firstLsn: number, batch: WriteBatch): Uint8Array {
  const writer = new GroupWriter();
  writer.open(firstLsn, WALL_MS);
  writer.add(batch);
  return writer.finish();
}
