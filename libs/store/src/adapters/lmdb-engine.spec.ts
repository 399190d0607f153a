import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '@app/time';
import { afterEach, beforeEach, describe, vi } from 'vitest';
import type { StorageEngine } from '../ports/storage-engine.js';
import { describeCrashRecovery } from '../testing/engine-crash-contract.js';
import { describeStorageEngine } from '../testing/engine-contract.js';
import type { EngineBench } from '../testing/engine-use.js';
import { FaultDisk } from '../testing/fault-disk.js';
import { openLmdbEngine } from './lmdb-engine.js';
import { LmdbTables } from './lmdb-table.js';

const OWN_FILES = ['LOCK', 'live.table', 'live.table-lock'];

const NAME = 'LMDB on a real disk';

describeStorageEngine(NAME, makeBench);

// Some systems cannot identify their page cache, and any system may evict a page. test/system/faults/power-loss tests the real kernel.
describe('with a page cache that keeps the table', () => {
  beforeEach(() => {
    const { readFileSync } = fs;
    vi.spyOn(LmdbTables.prototype, 'cache').mockReturnValue({ boot: 'boot', mount: 'mount', file: 'file' });
    vi.spyOn(fs, 'readFileSync').mockImplementation((file, options) =>
      file === '/proc/thread-self/io' ? 'read_bytes: 0' : readFileSync(file, options),
    );
  });
  afterEach(() => void vi.restoreAllMocks());

  describeCrashRecovery(NAME, makeBench);
});

/**
 * A test cannot kill its own process. After `kill`, the next engine opens a copy of the live directory, including data that is
 * still in the page cache. After `crash`, it opens the same directory, and the old engine is abandoned with its buffer.
 */
function makeBench(): EngineBench {
  const root = fs.mkdtempSync(join(tmpdir(), 'triptych-engine-'));
  const opened: StorageEngine[] = [];
  let directory = join(root, '0');
  let copies = 0;
  let disk: FaultDisk;
  /** The old engine keeps running. If it deletes a file during the copy, the copy is inconsistent and is retried. */
  function copy(triesLeft = 20): void {
    const next = join(root, `${++copies}`);
    try {
      fs.cpSync(directory, next, { recursive: true });
      directory = next;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || triesLeft === 0) throw error;
      copy(triesLeft - 1);
    }
  }
  return {
    open(settings, owner) {
      const found = openLmdbEngine({
        directory,
        clusterId: 'cluster',
        nodeId: 'node',
        clock: systemClock,
        ...owner,
        settings,
        // `rot` corrupts a value in the table file, so the buffer must be too small to hold that value. Shorter values stay
        // buffered.
        tableBuffer: { mutations: 4, bytes: 12 },
        wrapDisk: (inner) => (disk = new FaultDisk(inner)),
      });
      opened.push(found.engine);
      return found;
    },
    async until(condition) {
      const deadlineMs = performance.now() + 8_000;
      while (!condition()) {
        if (performance.now() > deadlineMs) throw new Error('the condition was not met in time');
        await new Promise((resolve) => setImmediate(resolve));
      }
    },
    kill: () => copy(),
    crash() {
      opened.pop();
      return new Promise((resolve) => disk.close(resolve));
    },
    copy: () => copy(),
    hold: () => disk.hold(),
    release: () => disk.release(),
    failSyncs: () => disk.failSyncs(new Error('EIO: i/o error')),
    rot(_key, value) {
      const path = join(directory, 'live.table');
      const bytes = fs.readFileSync(path);
      const file = fs.openSync(path, 'r+');
      for (let at = bytes.indexOf(value); at >= 0; at = bytes.indexOf(value, at + 1))
        fs.writeSync(file, Buffer.from([bytes[at]! ^ 1]), 0, 1, at);
      fs.closeSync(file);
    },
    list: () => fs.readdirSync(directory).filter((name) => !OWN_FILES.includes(name)),
    read: (name) => fs.readFileSync(join(directory, name)),
    overwrite(name, bytes) {
      if (bytes === null) fs.rmSync(join(directory, name));
      else fs.writeFileSync(join(directory, name), bytes);
    },
    async dispose() {
      await Promise.all(opened.map((engine) => new Promise((resolve) => engine.close(resolve))));
      fs.rmSync(root, { recursive: true });
    },
  };
}
