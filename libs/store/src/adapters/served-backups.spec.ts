import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { SimClock } from '@app/time';
import { firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { errorWith } from '../../../contracts/src/testing/error-with.js';
import { PIECE_MAX_BYTES } from '../core/backup/backup-messages.js';
import { ServedBackups, type ServedBackupsPorts } from './served-backups.js';
import { BackgroundScheduler } from '../node/background/background-scheduler.js';

const FILE = 'checkpoint-0000000000000007';
const CONTENT = Buffer.from('a checkpoint');
let directory: string;
let clock: SimClock;
let backups: ServedBackups;
beforeEach(() => {
  directory = fs.mkdtempSync(path.join(tmpdir(), 'served-backups-'));
  fs.writeFileSync(path.join(directory, FILE), CONTENT);
  fs.writeFileSync(path.join(directory, 'identity.json'), '{}');
  clock = new SimClock();
  backups = new ServedBackups({
    directory,
    clock,
    scheduler: new BackgroundScheduler(clock),
    node: {},
    engine: {},
  } as unknown as ServedBackupsPorts);
});
afterEach(() => {
  backups.close();
  fs.rmSync(directory, { recursive: true });
});

const begin = (run: string) => firstValueFrom(backups.answer({ kind: 'begin', run }));
const read = (more: object = {}) =>
  firstValueFrom(backups.answer({ kind: 'read', run: 'one', name: FILE, offset: 2, length: PIECE_MAX_BYTES, ...more }));

it('[B7] a file can be read to its end after the node has removed it, unless the backup has the same', async () => {
  await begin('one');
  fs.rmSync(path.join(directory, FILE));
  expect(await read()).toEqual(CONTENT.subarray(2));
  const known = createHash('sha256').update(CONTENT.subarray(2)).digest();
  expect(await read({ known })).toBeNull();
  expect(await read({ known: known.fill(0) })).toEqual(CONTENT.subarray(2));
  expect(await read({ offset: 100 })).toHaveLength(0);
});

it('[B7] the log of the offered checkpoints can be read, even if the node trims it before the mark', async () => {
  const name = 'log-0000000000000008';
  fs.writeFileSync(path.join(directory, name), CONTENT);
  await begin('one');
  fs.rmSync(path.join(directory, name));
  expect(await read({ name, offset: 0 })).toEqual(CONTENT);
});

it('[B7] the files of a run are let go of when it ends, or is silent for five minutes', async () => {
  await begin('one');
  clock.advance(4 * 60_000);
  await read();
  clock.advance(4 * 60_000);
  await read();
  clock.advance(5 * 60_000);
  expect(() => backups.answer({ kind: 'read', run: 'one', name: FILE, offset: 0, length: 1 })).toThrow(
    errorWith('STORE_FAILED', 'backup-run-lost'),
  );
  for (const run of ['two', 'three', 'four', 'five']) await begin(run);
  expect(() => backups.answer({ kind: 'begin', run: 'six' })).toThrow(errorWith('STORE_FAILED', 'too-many-backups', '4 other'));
  await firstValueFrom(backups.answer({ kind: 'end', run: 'two' }));
  await begin('six');
});

it.each([
  null,
  'begin',
  {},
  { kind: 'begin' },
  { kind: 'begin', run: '' },
  { kind: 'begin', run: '../x' },
  { kind: 'erase', run: 'one' },
  { kind: 'mark', run: 'one' },
  { kind: 'mark', run: 'one', mark: { id: 'm', sentAtMs: -1 } },
  { kind: 'mark', run: 'one', mark: { id: 'é', sentAtMs: 1 } },
  { kind: 'read', run: 'one', name: '../secret', offset: 0, length: 1 },
  { kind: 'read', run: 'one', name: FILE, offset: -1, length: 1 },
  { kind: 'read', run: 'one', name: FILE, offset: 0, length: PIECE_MAX_BYTES + 1 },
  { kind: 'read', run: 'one', name: FILE, offset: 0, length: 1, known: 'x' },
])('refuses %j', async (request) => {
  await begin('one');
  expect(() => backups.answer(request)).toThrow(expect.objectContaining({ code: 'REQUEST_INVALID' }));
});

it('sends no other file of the data directory', async () => {
  await begin('one');
  for (const name of ['identity', 'LOCK', 'log-0000000000000001']) await expect(read({ name })).rejects.toThrow('no such file');
});
