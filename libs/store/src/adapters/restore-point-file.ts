/**
 * Records the restore point from which a data directory was filled. Replicas merge their rows, so a single node restored to a
 * later time would advance the whole cluster to that time. Nodes therefore compare restore points in the handshake.
 */
import fs from 'node:fs';
import path from 'node:path';
import { syncPath } from './node-disk.js';

const FILE = 'restore-point';

/** @param restorePoint human-readable text that identifies the backup and the point in time */
export function writeRestorePoint(directory: string, restorePoint: string): void {
  fs.writeFileSync(path.join(directory, FILE), `${restorePoint}\n`, { mode: 0o600, flush: true });
  syncPath(directory);
}

/** Returns undefined if the directory was not restored from a backup. Throws a system error if the file is unreadable. */
export function readRestorePoint(directory: string): string | undefined {
  const file = path.join(directory, FILE);
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trim() : undefined;
}
