/** Stores a restore point so that the cluster will recognize it, wherever the run is interrupted. */
import { HISTORIES_MAX, type HistoryRecord } from '@app/contracts';
import type { RemoteNode } from '@app/store/adapters';
import { orFail } from '@app/terminal';
import type { RestorePoint } from '../format/restore-point.js';
import type { OwnBackup } from './own-backup.js';

/** @throws CommandError if the backup cannot be written */
export async function addRecorded(
  { backup, record, others, lineage }: Pick<OwnBackup, 'backup' | 'record' | 'others' | 'lineage'>,
  point: RestorePoint,
  nodes: readonly RemoteNode[],
): Promise<void> {
  const history = { id: record.id, number: record.number + 1 };
  const announced = { ...record, marks: [...record.marks, point.mark.id] };
  const isRecorded = await remember(nodes, [...others.filter(({ id }) => id !== record.id), announced].slice(-HISTORIES_MAX));
  await orFail(backup.location, () => backup.add({ ...point, ...lineage, ...(isRecorded && { history }) }));
  await remember(nodes, [{ ...announced, ...history }]);
}

/** Resolves to whether every node has stored the records. The first shares them with the others, if the cluster has a state. */
async function remember([first, ...others]: readonly RemoteNode[], records: readonly HistoryRecord[]): Promise<boolean> {
  const isStored = (remote: RemoteNode): Promise<boolean> =>
    remote.remember(records).then(
      () => true,
      () => false,
    );
  return [await isStored(first!), ...(await Promise.all(others.map(isStored)))].every(Boolean);
}
