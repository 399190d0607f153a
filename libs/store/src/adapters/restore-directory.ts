/**
 * Restores the data directory of one node of a new cluster, on that node's machine. All work happens in the subdirectory
 * `restoring`, so the data directory may be a mount point. A node does not start until the restore is complete. If a restore is
 * interrupted, the next attempt starts from scratch.
 */
import fs from 'node:fs';
import path from 'node:path';
import { isSystemFile, TriptychError, type RingMember } from '@app/contracts';
import { IDENTITY_FILE, RESTORING } from '../node/storage/data-directory.js';
import { lockDirectory, LOCK_FILE } from './directory-lock.js';
import { syncPath } from './node-disk.js';
import type { ArchivedChain } from './merge-chains.js';
import { restoreNodes, type RestoreOptions } from './restore-nodes.js';

export interface RestoreDirectoryOptions extends Pick<
  RestoreOptions,
  'clusterId' | 'storeId' | 'replicationFactor' | 'tables' | 'restorePoint' | 'onMerged' | 'onDamaged' | 'edit'
> {
  /** Must be empty, apart from the leftovers of an interrupted restore. Created if it does not exist. */
  readonly directory: string;
  readonly member: RingMember;
  /** All members of the new cluster. */
  readonly members: readonly RingMember[];
  /** @param scratch a temporary directory for fetched files */
  readonly chainsIn: (scratch: string) => readonly ArchivedChain[];
}

/** @throws TriptychError STORE_FAILED if the directory is in use or not empty, and the errors of `restoreNodes` */
export async function restoreDirectory({ directory, member, chainsIn, ...options }: RestoreDirectoryOptions): Promise<void> {
  fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
  const leftOver = requireEmpty(directory);
  const lock = lockDirectory(directory);
  const work = path.join(directory, RESTORING);
  const restored = path.join(work, 'data');
  try {
    // Remove `restoring` last. Once it is gone, a node could mistake any remaining leftovers for an empty data directory.
    for (const name of leftOver) if (name !== RESTORING) fs.rmSync(path.join(directory, name), { recursive: true });
    fs.rmSync(restored, { recursive: true, force: true });
    fs.mkdirSync(work, { recursive: true, mode: 0o700 });
    syncPath(directory);
    await restoreNodes({
      ...options,
      nodes: [{ member, directory: restored }],
      chains: chainsIn(path.join(work, 'fetched')),
      scratch: path.join(work, 'scratch'),
    });
    moveUp(restored, directory);
    fs.rmSync(work, { recursive: true });
  } finally {
    lock.release();
  }
}

/** Returns the leftovers of an interrupted restore. Throws STORE_FAILED if the directory contains anything else. */
function requireEmpty(directory: string): string[] {
  const found = fs.readdirSync(directory).filter((name) => name !== LOCK_FILE && !isSystemFile(name));
  if (found.length === 0 || (found.includes(RESTORING) && !found.includes(IDENTITY_FILE))) return found;
  throw new TriptychError(
    'STORE_FAILED',
    `a restore needs an empty data directory, but ${directory} contains ${found[0]}: move its contents elsewhere first`,
    { reason: 'not-empty' },
  );
}

/** Moves the identity file last, durably, because its presence marks the directory as complete. */
function moveUp(from: string, to: string): void {
  const names = fs.readdirSync(from).filter((name) => name !== IDENTITY_FILE && !isSystemFile(name));
  for (const name of names) fs.renameSync(path.join(from, name), path.join(to, name));
  syncPath(to);
  fs.renameSync(path.join(from, IDENTITY_FILE), path.join(to, IDENTITY_FILE));
  syncPath(to);
}
