/**
 * The restore point from which a data directory was filled. Replicas merge their rows, so one node restored to a later time would move the
 * whole cluster to that time. Nodes therefore compare their restore points in the handshake.
 */
import fs from 'node:fs';
import path from 'node:path';
import { syncPath } from './node-disk.js';

const FILE = 'restore-point';

/** @param restorePoint names the backup and the time, for people and for comparison */
export function writeRestorePoint(directory: string, restorePoint: string): void {
  fs.writeFileSync(path.join(directory, FILE), `${restorePoint}\n`, { mode: 0o600, flush: true });
  syncPath(directory);
}

/** Undefined for a directory that was not restored from a backup. @throws the system's error if the file cannot be read */
export function readRestorePoint(directory: string): string | undefined {
  const file = path.join(directory, FILE);
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trim() : undefined;
}
