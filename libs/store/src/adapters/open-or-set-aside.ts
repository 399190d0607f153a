/**
 * Opens a node's data directory. If it is damaged beyond recovery or the disk cannot read it, it is set aside, and the node starts with
 * an empty one. To the cluster that is a lost disk, which is rebuilt from the other replicas (slot-sync.ts); a node that refused to
 * start would stay away until somebody came.
 *
 * The old directory is renamed, never deleted: `data` becomes `data.set-aside-1`. If it cannot be renamed, because it is a mount point
 * or its parent is read-only, its files move to `data/set-aside-1`.
 *
 * An empty start must not hide a mistake that somebody can correct. So these are refused instead: the directory of another node or
 * cluster, a newer format, one in use, missing permissions, a full disk. Nor is a directory set aside because processes ended while
 * opening it: after a power cut all nodes recover at once, and an impatient supervisor could make the whole cluster start empty.
 */
import fs from 'node:fs';
import path from 'node:path';
import { isSystemFile, TriptychError } from '@app/contracts';
import { IDENTITY_FILE } from '../node/storage/data-directory.js';
import type { OpenedEngine } from '../node/storage/log-engine.js';
import { isUnreadable } from '../ports/disk.js';
import { DirectoryLock, LOCK_FILE } from './directory-lock.js';
import { openLmdbEngine, type LmdbEngineOptions } from './lmdb-engine.js';
import { syncPath } from './node-disk.js';

export interface SetAside {
  readonly directory: string;
  readonly reason: string;
}

/** @throws what openLmdbEngine throws, unless the directory is set aside for it; STORE_FAILED if it cannot be set aside */
export function openOrSetAside(options: LmdbEngineOptions): OpenedEngine & { readonly setAside: SetAside | null } {
  const { directory } = options;
  try {
    return { ...openLmdbEngine(options), setAside: null };
  } catch (error) {
    if (!isBeyondRepair(error)) throw error;
    const aside = setAside(directory, (error as Error).message);
    return { ...openLmdbEngine(options), setAside: aside };
  }
}

function isBeyondRepair(error: unknown): boolean {
  if (error instanceof TriptychError)
    return error.code === 'STORE_RECORD_CORRUPT' || error.details['reason'] === 'not-a-data-directory';
  return isUnreadable(error);
}

/** @throws TriptychError STORE_FAILED, whose message begins with the reason for setting it aside */
function setAside(directory: string, reason: string): SetAside {
  try {
    return { directory: moveAside(directory), reason };
  } catch (cause) {
    throw new TriptychError('STORE_FAILED', `${reason}; and it cannot be set aside: ${(cause as Error).message}`, {}, { cause });
  }
}

/** Renames the directory durably, or moves its files if that is refused. Returns their new path. */
function moveAside(directory: string): string {
  const aside = freeName(`${directory}.set-aside-`);
  try {
    fs.renameSync(directory, aside);
  } catch {
    return moveFiles(directory, freeName(path.join(directory, 'set-aside-')));
  }
  syncPath(path.dirname(directory));
  return aside;
}

/**
 * Moves a directory's files into a new one inside it. Subdirectories stay: `lost+found`, and what was set aside before. The lock is held
 * meanwhile, so nobody opens the rest. The identity goes first, durably: if this is interrupted, the next start sets aside a log
 * without an identity, but would accept an identity without its log.
 */
function moveFiles(directory: string, aside: string): string {
  const lock = new DirectoryLock(directory);
  try {
    const files = fs
      .readdirSync(directory, { withFileTypes: true })
      .filter((entry) => entry.isFile() && entry.name !== LOCK_FILE);
    const names = files.flatMap(({ name }) => (isSystemFile(name) ? [] : [name]));
    names.sort((a, b) => Number(b === IDENTITY_FILE) - Number(a === IDENTITY_FILE));
    fs.mkdirSync(aside, { mode: 0o700 });
    for (const name of names) {
      fs.renameSync(path.join(directory, name), path.join(aside, name));
      for (const changed of [aside, directory]) syncPath(changed);
    }
    return aside;
  } finally {
    lock.release();
  }
}

function freeName(prefix: string): string {
  let number = 1;
  while (fs.existsSync(`${prefix}${number}`)) number++;
  return `${prefix}${number}`;
}
