/**
 * Opens a node's data directory. If the directory is unreadable or damaged beyond recovery, it is set aside and the node starts
 * with an empty one. The cluster treats this as a lost disk and rebuilds the data from the other replicas (slot-sync.ts). Failing
 * to start would instead keep the node down until an operator intervened.
 *
 * The old directory is never deleted: `data` is renamed to `data.set-aside-1`. If it is a mount point or its parent is read-only,
 * its files are moved to `data/set-aside-1` instead.
 *
 * Starting empty must not hide a mistake that an operator can correct. Startup therefore still fails if the directory belongs to
 * another node or cluster, has a newer format or is in use. It also fails if permissions are missing or the disk is full.
 *
 * A crash during opening does not cause the directory to be set aside either. After a power failure, all nodes recover at once,
 * and a supervisor with a short timeout could kill them during recovery. The whole cluster would then start empty.
 */
import fs from 'node:fs';
import path from 'node:path';
import { isSystemFile, TriptychError } from '@app/contracts';
import { IDENTITY_FILE } from '../node/storage/data-directory.js';
import type { OpenedEngine } from '../node/storage/log-engine.js';
import { isUnreadable } from '../ports/disk.js';
import { lockDirectory, LOCK_FILE } from './directory-lock.js';
import { openLmdbEngine, type LmdbEngineOptions } from './lmdb-engine.js';
import { syncPath } from './node-disk.js';

export interface SetAside {
  readonly directory: string;
  readonly reason: string;
}

/**
 * @throws the errors of `openLmdbEngine`, except those that cause the directory to be set aside
 * @throws TriptychError STORE_FAILED if the directory cannot be moved
 */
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

/** Returns the directories that were set aside for this data directory and still exist. Skips a folder that cannot be listed. */
export function setAsideDirectories(directory: string): string[] {
  return [`${directory}.set-aside-`, path.join(directory, 'set-aside-')].flatMap((prefix) => {
    const parent = path.dirname(prefix);
    try {
      return fs.readdirSync(parent).flatMap((name) => (name.startsWith(path.basename(prefix)) ? path.join(parent, name) : []));
    } catch {
      return [];
    }
  });
}

function isBeyondRepair(error: unknown): boolean {
  if (error instanceof TriptychError) return error.code === 'STORE_RECORD_CORRUPT' || error.reasonCode === 'not-a-data-directory';
  return isUnreadable(error);
}

/** @throws TriptychError STORE_FAILED, with a message that starts with `reason` */
function setAside(directory: string, reason: string): SetAside {
  try {
    return { directory: moveAside(directory), reason };
  } catch (cause) {
    throw new TriptychError(
      'STORE_FAILED',
      `${reason}; the directory could not be set aside: ${(cause as Error).message}`,
      {},
      { cause },
    );
  }
}

/** Durably renames the directory, or moves its files if the rename fails. Returns the new location. */
function moveAside(directory: string): string {
  // The directories of the host's other workers are in use.
  if (fs.existsSync(path.join(directory, 'workers'))) return moveFiles(directory, freeName(path.join(directory, 'set-aside-')));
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
 * Moves a directory's files into a new subdirectory. Holds the lock meanwhile, so that no process opens a partial set of files.
 * Existing subdirectories (`lost+found`, data set aside earlier) stay in place.
 *
 * The identity file is moved first, durably, in case the move is interrupted. If the next start finds a log without an identity
 * file, it sets the log aside. If it found an identity file without its log, it would wrongly accept the directory.
 */
function moveFiles(directory: string, aside: string): string {
  const lock = lockDirectory(directory);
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
