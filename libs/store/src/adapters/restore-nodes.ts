/**
 * Fills the data directories of a new cluster from a backup, before any node starts. Each node receives the rows that it will
 * replicate, merged from all archived nodes. The new cluster can therefore have different zones and nodes than the old one.
 */
import { rmSync } from 'node:fs';
import { type RingMember, type RowKey, SYSTEM_TABLE } from '@app/contracts';
import { systemClock } from '@app/time';
import { tokenOf } from '../core/ring/token.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { fillDirectories, type NewDirectory } from '../node/backup/fill-directories.js';
import { ringOf } from '../node/membership/cluster-view.js';
import { LmdbTables } from './lmdb-table.js';
import { type MergeOptions, runToEnd } from './merge-chains.js';
import { NodeDisk } from './node-disk.js';
import { writeRestorePoint } from './restore-point-file.js';
import { RestoredRows } from './restored-rows.js';
import { zstdCompressor } from './zstd-compressor.js';

export interface RestoreOptions extends Omit<MergeOptions, 'only' | 'keeps'> {
  readonly clusterId: string;
  /** The store that the new cluster joins as a region. Defaults to `clusterId`, which creates a new store. */
  readonly storeId?: string | undefined;
  readonly replicationFactor: number;
  readonly tables: readonly TableSchema[];
  /** Identifies the backup and the point in time. Nodes with different restore points reject each other. */
  readonly restorePoint?: string;
  /**
   * All members of the new cluster. Needed if some of them are restored on other machines. Defaults to the members in `nodes`.
   */
  readonly members?: readonly RingMember[];
  /**
   * Changes the merged rows before any node receives them, so that removed items never reach a node's files. The rows are those
   * of the restored nodes, and the whole system table.
   */
  readonly edit?: (rows: RestoredRows) => Promise<void>;
  /** The nodes to restore, each with a new, empty data directory. */
  readonly nodes: readonly { readonly member: RingMember; readonly directory: string }[];
}

/**
 * Restores the given nodes. If it fails, their directories are unusable.
 * @throws TriptychError STORE_RECORD_CORRUPT if the backup is damaged or incomplete, or a system error
 */
export async function restoreNodes(options: RestoreOptions): Promise<void> {
  const {
    clusterId,
    storeId = clusterId,
    replicationFactor,
    tables,
    restorePoint,
    nodes,
    members = nodes.map(({ member }) => member),
    edit,
    scratch,
    ...merge
  } = options;
  const ring = ringOf(members, replicationFactor);
  const replicasOf = ({ table, row }: RowKey): readonly RingMember[] => ring.replicas(tokenOf(table, row));
  const restored = new Set(nodes.map(({ member }) => member.node));
  const keeps = (key: RowKey): boolean =>
    restored.size === members.length || key.table === SYSTEM_TABLE || replicasOf(key).some(({ node }) => restored.has(node));
  const directories: NewDirectory[] = [];
  try {
    for (const { member, directory } of nodes) {
      directories.push({
        clusterId,
        storeId,
        nodeId: member.node,
        disk: new NodeDisk(directory),
        tables: new LmdbTables(directory),
      });
      if (restorePoint !== undefined) writeRestorePoint(directory, restorePoint);
    }
    const rows = await RestoredRows.open({ ...merge, storeId, tables, directory: scratch, keeps });
    try {
      await edit?.(rows);
      const features = await rows.features();
      const wallMs = systemClock.wallMs();
      await runToEnd(fillDirectories(rows.records(), { directories, replicasOf, compressor: zstdCompressor, wallMs, features }));
    } finally {
      await rows.close();
    }
  } finally {
    rmSync(scratch, { recursive: true, force: true });
    await Promise.all(directories.map(({ disk }) => new Promise<void>((resolve) => disk.close(resolve))));
  }
}
