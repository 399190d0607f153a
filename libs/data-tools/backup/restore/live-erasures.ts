/** Reads erasure records from a cluster rather than from a backup. */
import { lastValueFrom } from 'rxjs';
import type { ClusterRecord, ProcessRecord } from '@app/cluster-admin';
import { STORED_TABLES, type RowKey, SYSTEM_TABLE } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { coveringSubjects, erasedAt, erasuresIn, LatestErasures, readErasures, subjectOfRow } from '@app/privacy';
import { readStoppedNode } from '@app/store/adapters';
import { connectListStore, type ListStoreConnectionOptions, whenReadable } from '@app/store-client';
import { CommandError } from '@app/terminal';
import type { ErasureSource } from './choose-restore-point.js';
import { callContext } from './list-changes.js';

/** @throws CommandError */
export async function erasuresOfCluster(cluster: ListStoreConnectionOptions): Promise<ErasureSource> {
  const connection = connectListStore(cluster);
  try {
    await whenReadable(connection);
    return { name: 'the running cluster', erasures: await lastValueFrom(readErasures(connection.store, callContext)) };
  } catch (error) {
    throw new CommandError(`cannot read the erasure records of the cluster: ${(error as Error).message}`, { cause: error });
  } finally {
    connection.close();
  }
}

/**
 * Reads the records from the store nodes of a local cluster that is not running.
 * @throws if the directory of a node cannot be read
 */
export async function erasuresOfStoppedCluster({
  clusterId,
  processes,
}: Pick<ClusterRecord, 'clusterId'> & {
  readonly processes: readonly Pick<ProcessRecord, 'name' | 'role' | 'dataDirectory'>[];
}): Promise<LatestErasures> {
  const schema = STORED_TABLES.find(({ name }) => name === SYSTEM_TABLE)!;
  const found = new LatestErasures();
  for (const { name, role, dataDirectory } of processes) {
    if (role !== 'store' || dataDirectory === null) continue;
    await readStoppedNode(dataDirectory, { clusterId, nodeId: name }, schema, (rows) => erasuresIn(rows, found));
  }
  return found;
}

/**
 * Runs `change` unless the row's user has been erased since the restore read the records. If the user is erased while `change`
 * runs, the erase may have missed the restored items, so they are removed again.
 * @param known the time of each user's latest erasure when the restore began
 * @param change returns the items that it restored
 */
export async function unlessErasedSince(
  store: Pick<ListStore, 'get' | 'write'>,
  key: RowKey,
  known: Pick<LatestErasures, 'get'>,
  change: () => Promise<readonly string[]>,
): Promise<void> {
  const user = subjectOfRow(key);
  const knownMs = Math.max(...coveringSubjects(user ?? '').map((subject) => known.get(subject) ?? 0));
  const isErased = async (): Promise<boolean> =>
    user !== null && ((await lastValueFrom(erasedAt(store, user, callContext))) ?? 0) > knownMs;
  if (await isErased()) return;
  const restored = await change();
  if (restored.length === 0 || !(await isErased())) return;
  for (const item of restored)
    await lastValueFrom(store.write({ ...key, item, operation: { kind: 'remove' }, level: 'QUORUM' }, callContext()));
}
