/**
 * Restores the data directory of one node of a new cluster, on the node's own machine. All is done in a folder `restoring` inside, so the directory
 * may be a volume. A node refuses to start there until the restore is complete, and another restore begins anew.
 */
import fs from 'node:fs';
import path from 'node:path';
import { isSystemFile, TriptychError, type RingMember } from '@app/contracts';
import { IDENTITY_FILE, RESTORING } from '../node/storage/data-directory.js';
import { DirectoryLock, LOCK_FILE } from './directory-lock.js';
import { syncPath } from './node-disk.js';
import { restoreNodes, type ArchivedChain, type RestoreOptions } from './restore-nodes.js';

export interface RestoreDirectoryOptions extends Pick<
  RestoreOptions,
  'clusterId' | 'replicationFactor' | 'tables' | 'restorePoint' | 'onMerged' | 'onDamaged'
> {
  /** Empty, or with what an interrupted restore has left. Created if it does not exist. */
  readonly directory: string;
  readonly member: RingMember;
  /** All members of the new cluster. */
  readonly members: readonly RingMember[];
  /** @param scratch a directory for files that are fetched; removed afterwards */
  readonly chainsIn: (scratch: string) => readonly ArchivedChain[];
}

/** @throws TriptychError STORE_FAILED if the directory is in use or has something else in it; as restoreNodes */
export async function restoreDirectory({ directory, member, chainsIn, ...options }: RestoreDirectoryOptions): Promise<void> {
  fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
  const leftOver = requireEmpty(directory);
  const lock = new DirectoryLock(directory);
  const work = path.join(directory, RESTORING);
  const restored = path.join(work, 'data');
  try {
    // `restoring` goes last, or a node could take the rest for an empty directory.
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

/** Returns what an interrupted restore has left. @throws TriptychError STORE_FAILED if there is anything else */
function requireEmpty(directory: string): string[] {
  const found = fs.readdirSync(directory).filter((name) => name !== LOCK_FILE && !isSystemFile(name));
  if (found.length === 0 || (found.includes(RESTORING) && !found.includes(IDENTITY_FILE))) return found;
  throw new TriptychError(
    'STORE_FAILED',
    `a restore needs an empty data directory, and ${directory} contains ${found[0]}: move its content away first`,
    { reason: 'not-empty' },
  );
}

/** The identity goes last, durably: with it, the directory is complete. */
function moveUp(from: string, to: string): void {
  const names = fs.readdirSync(from).filter((name) => name !== IDENTITY_FILE && !isSystemFile(name));
  for (const name of names) fs.renameSync(path.join(from, name), path.join(to, name));
  syncPath(to);
  fs.renameSync(path.join(from, IDENTITY_FILE), path.join(to, IDENTITY_FILE));
  syncPath(to);
}
