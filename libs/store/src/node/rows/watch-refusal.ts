/** Decides whether this node can stream a row's changes. If not, the error makes listeners fail over to another replica. */
import { TriptychError, type NodeId, type RowKey } from '@app/contracts';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import type { TableSchema } from '../../core/row/table-schema.js';
import type { WriteAdmission } from '../admission/write-admission.js';
import type { ClusterView } from '../membership/cluster-view.js';
import { notSynced, tableWaiting } from './row-records.js';
import type { RowStore } from './row-store.js';

export interface WatchRefusalPorts {
  readonly view: ClusterView;
  readonly rows: RowStore;
  readonly admission: Pick<WriteAdmission, 'isReadOnly'>;
  readonly tables: ReadonlyMap<string, TableSchema>;
  readonly requestTable: (table: string) => boolean;
  readonly isDown: (node: NodeId) => boolean;
  readonly hasVote: (key: RowKey) => boolean;
}

export function watchRefusal(
  key: RowKey,
  { view, rows, admission, tables, requestTable, isDown, hasVote }: WatchRefusalPorts,
): TriptychError | null {
  if (!tables.has(key.table)) return new TriptychError('REQUEST_INVALID', `unknown table ${String(key.table)}`);
  if (!requestTable(key.table)) return tableWaiting(key.table);
  const placement = view.placementOf(key);
  const { self } = view;
  if (placement === null)
    return new TriptychError('STORE_NOT_REPLICA', `${self} is not a replica of row ${key.row}`, { node: self });
  // A read-only replica never changes, so listeners would wait forever.
  if (admission.isReadOnly)
    return new TriptychError('STORE_READ_ONLY', `the disk of ${self} is full or has failed, so the node receives no changes`, {
      node: self,
    });
  if (rows.header(key).isDamaged) return rows.unusable(key);
  if (!hasVote(key)) return notSynced(key);
  const needed = replicasRequired('QUORUM', view.replicationFactor);
  const alive = Math.min(...placement.sets.map((set) => set.filter((node) => node === self || !isDown(node)).length));
  // A node that cannot reach a quorum would miss acknowledged writes.
  if (alive >= needed) return null;
  return new TriptychError('STORE_QUORUM_UNAVAILABLE', `${self} can reach only ${alive} replicas of the row`, { needed, alive });
}
