import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { inject } from 'vitest';
import { withLock } from '../../scripts/with-lock.mjs';

/**
 * Returns a directory that is filled only once in a test run, however many test files ask for it. Callers must not change its
 * contents.
 * @param name identifies the directory within the run
 * @param fill receives the empty directory. If it fails, the next caller tries again.
 */
export async function oncePerRun(name: string, fill: (directory: string) => Promise<unknown>): Promise<string> {
  const directory = path.join(inject('runDirectory'), name);
  const fillIfMissing = async (): Promise<void> => {
    if (existsSync(`${directory}.done`)) return;
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory);
    await fill(directory);
    writeFileSync(`${directory}.done`, '');
  };
  await withLock(`${directory}.lock`, fillIfMissing, () => {});
  return directory;
}
