import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';

/**
 * Creates or replaces a file atomically and durably: readers see either the old content or the new, also after a power loss.
 * @param mode the permissions of the new file; by default, only the owner can read it
 * @param next the file to which the content is first written. Processes that replace a file concurrently each need their own.
 */
export function replaceFile(
  file: string,
  content: string | Uint8Array,
  mode: number = 0o600,
  next: string = `${file}.next`,
): void {
  // A file left by an interrupted attempt would keep its old permissions.
  rmSync(next, { force: true });
  writeFileSync(next, content, { mode, flush: true });
  renameSync(next, file);
  syncDirectory(path.dirname(file));
}

/** Like `replaceFile`, but a slow disk does not block the event loop. Calls for the same file must not overlap. */
export async function replaceFileInBackground(file: string, content: string): Promise<void> {
  const next = `${file}.next`;
  await rm(next, { force: true });
  await writeFile(next, content, { mode: 0o600, flush: true });
  await rename(next, file);
  const directory = await open(path.dirname(file), 'r');
  await directory.sync().finally(() => directory.close());
}

/** Makes the creation, renaming and removal of the directory's entries durable. */
export function syncDirectory(directory: string): void {
  const descriptor = openSync(directory, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
