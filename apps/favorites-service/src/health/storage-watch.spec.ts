import type { StorageEngine } from '@app/store';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RESTART_FREE_BYTES, watchStorage } from './storage-watch.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function scene(cause: string, code = 'STORE_READ_ONLY') {
  const engine = { state: 'open', failure: null as Error | null };
  const died: string[] = [];
  const disk = { freeBytes: 0, quotaBytes: Infinity, trials: 0 };
  const unwatch = watchStorage({
    engine: engine as unknown as StorageEngine,
    directory: '/nowhere',
    log: pino({ level: 'silent' }),
    die: (why) => died.push(why),
    freeBytes: () => disk.freeBytes,
    takes: (byteCount) => {
      disk.trials++;
      return Promise.resolve(byteCount <= disk.quotaBytes);
    },
  });
  const fail = (): void => {
    engine.state = 'failed';
    engine.failure = Object.assign(new Error('storage failed', { cause: Object.assign(new Error(cause), { code: cause }) }), {
      code,
    });
  };
  return { fail, died, disk, unwatch };
}

it.each([
  ['a full disk', 'ENOSPC'],
  ['a table that refuses writes', 'STORE_RECORD_CORRUPT'],
])('%s: the process ends, to be restarted, only once there is free space', async (_, cause) => {
  const { fail, died, disk, unwatch } = scene(cause);
  disk.freeBytes = RESTART_FREE_BYTES;
  await vi.advanceTimersByTimeAsync(5_000);
  disk.freeBytes = 1_000;
  fail();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(died).toEqual([]);
  disk.freeBytes = RESTART_FREE_BYTES;
  await vi.advanceTimersByTimeAsync(1_000);
  expect(died).toEqual([expect.stringContaining('free space')]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(died).toHaveLength(1);
  unwatch();
});

it('a full quota, which the file system does not know: the process stays until a trial write succeeds', async () => {
  const { fail, died, disk, unwatch } = scene('EDQUOT');
  Object.assign(disk, { freeBytes: 1e12, quotaBytes: RESTART_FREE_BYTES - 1 });
  fail();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(died).toEqual([]);
  expect(disk.trials).toBeLessThanOrEqual(6);
  disk.quotaBytes = RESTART_FREE_BYTES;
  await vi.advanceTimersByTimeAsync(10_000);
  expect(died).toEqual([expect.stringContaining('free space')]);
  unwatch();
});

it('a table that cannot be read: the process ends at once, since a start rebuilds it', () => {
  const { fail, died, unwatch } = scene('MDB_CORRUPTED', 'STORE_RECORD_CORRUPT');
  fail();
  vi.advanceTimersByTime(100);
  expect(died).toEqual([expect.stringContaining('the table cannot be read')]);
  unwatch();
});

it('any other failure: the process stays until somebody restarts it', () => {
  const { fail, died, disk, unwatch } = scene('EIO');
  disk.freeBytes = RESTART_FREE_BYTES;
  fail();
  vi.advanceTimersByTime(60_000);
  expect(died).toEqual([]);
  unwatch();
  expect(vi.getTimerCount()).toBe(0);
});
