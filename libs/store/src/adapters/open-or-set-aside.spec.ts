import fs, { appendFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { systemClock } from '@app/time';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { errorWith } from '../../../contracts/src/testing/error-with.js';
import type { StorageEngine } from '../ports/storage-engine.js';
import { FaultDisk } from '../testing/fault-disk.js';
import type { LmdbEngineOptions } from './lmdb-engine.js';
import { openOrSetAside } from './open-or-set-aside.js';

let parent: string;
let directory: string;
beforeEach(() => {
  parent = mkdtempSync(path.join(tmpdir(), 'set-aside-'));
  directory = path.join(parent, 'data');
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(parent, { recursive: true });
});

const open = (nodeId = 'a1', wrapDisk?: LmdbEngineOptions['wrapDisk']) =>
  openOrSetAside({ directory, clusterId: 'cluster-1', nodeId, clock: systemClock, wrapDisk });
const closed = (engine: StorageEngine): Promise<void> => new Promise((resolve) => engine.close(() => resolve()));

async function written(): Promise<void> {
  const { engine } = open();
  for (const name of ['one', 'two', 'three'])
    await new Promise<void>((resolve) => engine.write([{ key: Buffer.from(name), value: Buffer.from(name) }], () => resolve()));
  await closed(engine);
}

/** Flips a bit in the middle of the log, and removes the clean shutdown marker. */
function damage(): void {
  const log = path.join(directory, 'log-0000000000000001');
  const bytes = readFileSync(log);
  bytes[60]! ^= 1;
  writeFileSync(log, bytes);
  const identity = path.join(directory, 'identity.json');
  writeFileSync(identity, readFileSync(identity, 'utf8').replace(/"cleanStopLsn":\d+/, '"cleanStopLsn":null'));
}

/** Makes renaming fail for the selected paths, as it does for a mount point. */
function refuseToRename(isRefused: (name: string) => boolean): void {
  const { renameSync } = fs;
  vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
    if (isRefused(String(from))) throw Object.assign(new Error('EBUSY: resource busy or locked, rename'), { code: 'EBUSY' });
    renameSync(from, to);
  });
}

describe('[W10] a data directory', () => {
  it('is opened and not set aside if it is intact', async () => {
    await written();
    const { engine, recovery, setAside } = open();
    expect([setAside, recovery.cleanStop, readdirSync(parent)]).toEqual([null, true, ['data']]);
    await closed(engine);
  });

  it('is set aside and replaced by an empty one if it is damaged', async () => {
    await written();
    damage();
    const { engine, recovery, setAside } = open();
    expect(setAside).toEqual({
      directory: `${directory}.set-aside-1`,
      reason: expect.stringContaining('acknowledged writes may be missing'),
    });
    expect(recovery.isNew).toBe(true);
    expect(readdirSync(setAside!.directory)).toContain('log-0000000000000001');
    await closed(engine);
    rmSync(path.join(directory, 'identity.json')); // leaves a log without an identity
    appendFileSync(path.join(directory, 'log-0000000000000001'), 'no log');
    const again = open();
    expect(again.setAside?.directory).toBe(`${directory}.set-aside-2`);
    await closed(again.engine);
  });

  it('is set aside in a subdirectory if it cannot be renamed', async () => {
    refuseToRename((name) => name === directory);
    for (const number of [1, 2]) {
      await written();
      mkdirSync(path.join(directory, 'lost+found'), { recursive: true });
      damage();
      writeFileSync(path.join(directory, 'checkpoint-0000000000000009'), 'begun and not ended');
      const { engine, recovery, setAside } = open();
      expect(setAside).toEqual({
        directory: path.join(directory, `set-aside-${number}`),
        reason: expect.stringContaining('acknowledged writes may be missing'),
      });
      expect(recovery.isNew).toBe(true);
      expect(readdirSync(setAside!.directory)).toEqual(expect.arrayContaining(['identity.json', 'log-0000000000000001']));
      expect(readdirSync(directory)).toEqual(expect.arrayContaining(['LOCK', 'identity.json', 'lost+found']));
      await closed(engine);
    }
    const { engine, recovery, setAside } = open();
    expect([setAside, recovery.cleanStop]).toEqual([null, true]);
    await closed(engine);
  });

  it('is refused if it cannot be set aside, with the damage named first', async () => {
    await written();
    damage();
    refuseToRename((name) => !name.endsWith('.tmp'));
    expect(() => open()).toThrow(/acknowledged writes may be missing.*; the directory could not be set aside: EBUSY/);
  });

  it('is left alone if it is in use or belongs to another node', async () => {
    const { engine } = open();
    expect(() => open()).toThrow(errorWith('STORE_FAILED', 'in-use'));
    await closed(engine);
    expect(() => open('b1')).toThrow(errorWith('STORE_FAILED', 'other-node', 'node a1'));
    expect(readdirSync(parent)).toEqual(['data']);
  });

  it('is left alone if this process lacks permission, and set aside if the disk cannot read it', async () => {
    await written();
    const openUnreadable = (code: string) => {
      const read = () => {
        throw Object.assign(new Error(`${code}: open 'identity.json'`), { code });
      };
      return open('a1', (disk) => Object.assign(new FaultDisk(disk), { read }));
    };
    for (const code of ['EACCES', 'EMFILE']) expect(() => openUnreadable(code)).toThrow(code);
    expect(readdirSync(parent)).toEqual(['data']);
    const { engine, setAside } = openUnreadable('EIO');
    expect(setAside?.reason).toContain('EIO');
    await closed(engine);
  });
});
