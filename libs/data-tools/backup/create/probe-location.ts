/**
 * Checks that a store node can write to the location of a backup schedule, and that all nodes reach the same storage there. Each
 * node writes the id of the check to a file named after the node. All other nodes must also find the first node's file.
 */
import { mkdirSync } from 'node:fs';
import type { ClusterConnection } from '@app/cluster-admin';
import { CommandError, orFail, type Output } from '@app/terminal';
import { Backup, PROBE_FOLDER, type BackupOptions } from '../format/backup.js';
import { openOwnBackup } from '../history/own-backup.js';
import { BackupBusy } from '../storage/backup-storage.js';
import { unlockedStorageAt } from '../storage/storage-at.js';

export interface Probe {
  /** Unique to this check. */
  readonly id: string;
  /** The node that is checked first. */
  readonly first: string;
}

/**
 * @param connection its TRIPTYCH_NODE_ID names this node
 * @throws CommandError if the store nodes reject this process, or if the location is not shared, is not writable, or holds a
 *   backup with another key, or one that this cluster must not continue
 */
export async function probeLocation(
  connection: ClusterConnection,
  { to, keyFile }: Pick<BackupOptions, 'to' | 'keyFile'>,
  { id, first }: Probe,
  { warn }: Output,
): Promise<void> {
  const cluster = await connection.readForBackup(null);
  const node = cluster.identity.name;
  const storage = unlockedStorageAt(to);
  try {
    if (node !== first) {
      const found = await orFail(to, () => storage.read(`${PROBE_FOLDER}/${first}`));
      if (found === null || Buffer.from(found).toString() !== id)
        throw new CommandError(`${to} is not shared with ${first}: mount the same directory on every store host, or use s3://`);
    }
    try {
      const options = { to, keyFile, warn, cluster, clusterId: cluster.settings.clusterId };
      (node === first ? (await openOwnBackup(options)).backup : await Backup.open(options)).close();
    } catch (error) {
      if (!(error instanceof BackupBusy)) throw error;
    }
    await orFail(to, () => {
      mkdirSync(storage.directoryOf(PROBE_FOLDER), { recursive: true, mode: 0o700 });
      return storage.write(`${PROBE_FOLDER}/${node}`, Buffer.from(id));
    });
  } finally {
    storage.close();
  }
}
