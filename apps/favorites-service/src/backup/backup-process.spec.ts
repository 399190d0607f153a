import { mkdtempSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BackupProcess } from './backup-process.js';

const SCHEDULE = { to: '/backup', everyMs: 5_000, keepMs: null, bytesPerSecond: 1e6, key: null, sinceMs: 0 };
/** Makes the child process hang before it loads the command. */
const HANG = '--import=data:text/javascript,Atomics.wait(new(Int32Array)(new(SharedArrayBuffer)(4)),0,0)';

it('a backup runs at the lowest priority, but the check of a location does not, and explains its timeout', async () => {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'backup-process-'));
  const setPriority = vi.spyOn(os, 'setPriority').mockImplementation(() => {});
  syncBuiltinESMExports();
  onTestFinished(() => {
    setPriority.mockRestore();
    syncBuiltinESMExports();
    rmSync(directory, { recursive: true });
  });
  const backups = new BackupProcess(
    { configuration: { clusterId: 'films', nodeId: 'a1' }, environment: { NODE_OPTIONS: HANG } } as never,
    { options: { directory }, state: { list: () => [] }, tokenSecrets: () => ['secret'] } as never,
    { ring: () => ({ members: [] }) } as never,
  );
  expect(await backups.run(SCHEDULE, 100)).toBe('it did not finish within 0.1s');
  expect(setPriority).toHaveBeenCalledExactlyOnceWith(expect.any(Number), os.constants.priority.PRIORITY_LOW);
  const failure = await backups.probe(SCHEDULE, { id: '1', first: 'a1' }, 100);
  expect(setPriority).toHaveBeenCalledOnce();
  expect(failure).toBe('the check did not finish within 0.1s: the host is overloaded, or /backup does not respond');
});
