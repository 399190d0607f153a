/** Restores lists from a backup into a running cluster. */
import { lastValueFrom } from 'rxjs';
import type { ClusterConnection } from '@app/cluster-admin';
import { type NewItem, type RowKey, SYSTEM_TABLE, zoneId } from '@app/contracts';
import { backupConfiguration } from '@app/environment';
import {
  coveringSubjects,
  isOpenErasureRow,
  knownLists,
  type LatestErasures,
  type NamedList,
  registryOf,
  subjectOfRow,
} from '@app/privacy';
import type { RestoredRows } from '@app/store/adapters';
import { connectListStore, whenReadable, type ListStoreConnectionOptions } from '@app/store-client';
import { CommandError, counted, orFail, plainOutput, type Output } from '@app/terminal';
import { timeOf } from '../format/restore-point.js';
import { originCheck } from '../history/related-backup.js';
import type { BackupSource } from './choose-restore-point.js';
import { erasuresOfCluster, unlessErasedSince } from './live-erasures.js';
import { callContext, ListChanges, type ChangeOptions, type Rows } from './list-changes.js';
import { type LiveLimits, liveLimits } from './list-limits.js';
import { ListOutcomes, mayDecideAccess } from './list-outcomes.js';
import type { RestoredState } from './logged-evictions.js';
import { putBack, wholeRow } from './put-back.js';
import { withBackup } from './read-backup.js';
import { withRemovals } from './removed-between.js';
import { repairRow, type RepairedStore } from './repair-row.js';
import { hasOwner, type ListsFilter, type RowSelection, selectRows } from './row-selection.js';

/** What to restore. Times are in ms since 1970. */
export type RestoreScope = ListsFilter &
  ({ readonly kind: 'items' | 'lost writes' } | { readonly kind: 'removals'; readonly fromMs: number; readonly toMs: number });

/** The data that an application keeps in the system table, and that its processes copy into memory. */
export interface SharedData {
  readonly has: (key: RowKey) => boolean;
  /** Returns the item to add so that the processes read a row again. */
  readonly noticeOf: (key: RowKey) => RowKey & NewItem;
}

export interface ListRestoreRequest extends BackupSource {
  readonly sharedData: SharedData;
  readonly scope: RestoreScope;
  /** Lists the changes without making them. */
  readonly isDryRun: boolean;
  /** Whether a restore of items also replaces the values that have changed since. Default: false. */
  readonly overwrites?: boolean;
  /** The name that the operator has given for an unrelated cluster whose backup this is. */
  readonly fromCluster?: string | undefined;
  /** Receives the number of items that a replay of lost writes would remove. Rejects unless the operator confirms. */
  readonly confirm?: (removals: number) => Promise<void>;
}

/** @throws CommandError if the backup cannot be read or has nothing to restore, or if any change could not be made */
export async function restoreLists(connection: ClusterConnection, request: ListRestoreRequest, output: Output): Promise<void> {
  const { scope, isDryRun, sharedData } = request;
  // The cluster's own records, such as its erasures, must not go back in time, and it removes them on purpose.
  const isClusterRecord = (key: RowKey): boolean => key.table === SYSTEM_TABLE && !sharedData.has(key);
  const cluster = await storeOptionsOf(connection);
  const erasuresOfOrigin: BackupSource['erasuresOfOrigin'] = async (origin) => {
    if (origin.clusterId === cluster.clusterId) return [await erasuresOfCluster(cluster)];
    const ofOrigin = (await request.erasuresOfOrigin?.(origin)) ?? [];
    return [{ ...(await erasuresOfCluster(cluster)), isOtherCluster: true }, ...ofOrigin];
  };
  const source = { ...request, erasuresOfOrigin, checkOrigin: originCheck(cluster, request) };
  const common = { cluster, isDryRun, output, sharedData, areListsNamed: scope.lists !== undefined };
  const select = async (rows: RestoredRows): Promise<RowSelection> => selectRows(rows, scope, await listsOfCluster(cluster));
  if (scope.kind === 'removals') {
    const window = { ...source, ...scope, select, isSkipped: isClusterRecord };
    return withRemovals(window, output, async ({ rows, selected, gap, restored, applied, leftOut }) => {
      const erased = applied.erased.latest;
      let hasRemovals = false;
      await change({ ...common, erased, restored, nameOf: selected.nameOf }, rows, async (store, row, options, limits) => {
        hasRemovals = true;
        return putBack(store, await limits.apply(row), { ...options, erased });
      });
      for (const line of applied.lines(leftOut)) output.print(line);
      if (gap === null && !hasRemovals)
        throw new CommandError(
          `no selected item was removed between ${timeOf(scope.fromMs)} and ${timeOf(scope.toMs)}, except by an erasure`,
        );
      if (gap === null) return;
      throw new CommandError(
        `the backup lacks part of the logs ${gap}, so items that were both added and removed in that period ` +
          'may be missing; all other items are complete',
      );
    });
  }
  await withBackup(source, output, async (rows, backup) => {
    const { atMs, applied } = backup;
    const { latest: erased, leftOut } = applied.erased;
    const selected = await select(rows);
    const target = { ...common, erased, nameOf: selected.nameOf, restored: { rows, backup, isSelected: selected.has } };
    for (const line of applied.lines(selected.among(leftOut))) output.print(line);
    const asOf = `as of ${timeOf(atMs)}`;
    if (scope.kind === 'items' && (await selected.count((key) => rows.items(key).length > 0)) === 0) {
      const cause = `the backup has no items for ${scope.owner?.id ?? scope.lists?.join(', ') ?? scope.table} ${asOf}`;
      // Leaving out erased data is the correct result.
      if (!(await selected.count((key) => coveringSubjects(subjectOfRow(key) ?? '').some((one) => leftOut.has(one)))))
        throw new CommandError(cause);
      output.print(cause);
    } else if (scope.owner && !hasOwner(rows, scope.owner))
      throw new CommandError(`the backup has no list of ${scope.owner.id} ${asOf}`);
    const ifChanged = request.overwrites ? 'overwrite' : 'keep';
    const table = { ...target, total: await selected.count() };
    const keys = keysOf(selected);
    if (scope.kind === 'items')
      return change(table, keys, async (store, { key }, options, limits) =>
        putBack(store, await limits.apply(wholeRow(rows, key), rows), {
          ...options,
          ifChanged: isClusterRecord(key) ? undefined : ifChanged,
          erased,
        }),
      );
    const ifUnchanged = `found no lost writes in the backup ${asOf}: if data was lost before then, choose an earlier time with --at`;
    const repair: ChangeRow<{ readonly key: RowKey }> = (store, { key }, options) =>
      repairRow(store, rows, key, { ...options, erased });
    if (!isDryRun && request.confirm !== undefined) await request.confirm(await countRemovals(table, keysOf(selected), repair));
    return change({ ...table, ifUnchanged }, keys, repair);
  });
}

/**
 * Yields the key of every row. Rows that are empty in the backup are included, because the cluster may have lost the removals
 * that emptied them. Open erasures are skipped, because one that is reopened would remove data that was imported since.
 */
async function* keysOf(selected: RowSelection): AsyncGenerator<{ readonly key: RowKey }> {
  for await (const key of selected.keys()) if (!isOpenErasureRow(key)) yield { key };
}

async function listsOfCluster(cluster: ListStoreConnectionOptions): Promise<NamedList[]> {
  const connection = connectListStore(cluster);
  const read = (): Promise<NamedList[]> =>
    whenReadable(connection).then(() => lastValueFrom(knownLists(connection.store, callContext)));
  return orFail('cannot read the lists of the cluster', read).finally(() => connection.close());
}

export async function storeOptionsOf(connection: ClusterConnection): Promise<ListStoreConnectionOptions> {
  const seeds = await connection.storeSeeds();
  const variables = connection.variables();
  const { clusterId, nodeId: nodeName } = backupConfiguration(variables);
  const network = await orFail('TRIPTYCH_TLS_DIR', () => connection.network());
  return { seeds, clusterId, nodeName, zone: zoneId(variables['TRIPTYCH_ZONE'] ?? ''), network };
}

interface Target {
  readonly cluster: ListStoreConnectionOptions;
  readonly isDryRun: boolean;
  readonly output: Output;
  readonly sharedData: SharedData;
  /** The time of each user's latest erasure, as far as it has been applied to the backup. */
  readonly erased: Pick<LatestErasures, 'get'>;
  readonly restored: RestoredState;
  /** Whether `--list` selects the rows. */
  readonly areListsNamed: boolean;
  readonly nameOf: RowSelection['nameOf'];
  /** The number of lists, if it is known. */
  readonly total?: number;
  /** Printed if the restore completes without any change. */
  readonly ifUnchanged?: string;
}

type ChangeRow<Row> = (store: RepairedStore, row: Row, options: ChangeOptions, limits: LiveLimits) => Promise<void>;

/** Makes a silent dry run. */
async function countRemovals<Row extends { readonly key: RowKey }>(
  { cluster, output, restored, areListsNamed, total }: Target,
  rows: Rows<Row>,
  changeRow: ChangeRow<Row>,
): Promise<number> {
  const silent = plainOutput(() => {});
  const changes = new ListChanges(true, silent);
  const connection = connectListStore(cluster);
  const progress = output.progress({ label: 'comparing', unit: 'lists', total });
  let done = 0;
  const count = async (): Promise<number> => {
    await whenReadable(connection);
    const limits = await liveLimits(connection.store, restored, silent);
    await changes.apply(rows, async (row, options) => {
      progress.update({ done: done++ });
      if (areListsNamed || !mayDecideAccess(row.key)) await changeRow(connection.store, row, options, limits);
    });
    return changes.removals;
  };
  return orFail('cannot compare the backup with the cluster', count).finally(() => {
    progress.end();
    connection.close();
  });
}

async function change<Row extends { readonly key: RowKey }>(
  { cluster, isDryRun, output, sharedData, erased, restored: state, areListsNamed, nameOf, total, ifUnchanged }: Target,
  rows: Rows<Row>,
  changeRow: ChangeRow<Row>,
): Promise<void> {
  const changes = new ListChanges(isDryRun, output);
  const lists = new ListOutcomes(nameOf, isDryRun);
  const connection = connectListStore(cluster);
  const progress = output.progress({ label: 'restoring', unit: 'lists', total });
  let done = 0;
  try {
    await whenReadable(connection);
    const { store } = connection;
    const limits = await liveLimits(store, state, output);
    await changes.apply(rows, async (row, counting) => {
      progress.update({ done: done++, detail: changes.summary });
      if (!areListsNamed && mayDecideAccess(row.key)) return changeRow(store, row, lists.leavingOut(), limits);
      const options = lists.recording(counting);
      if (isDryRun) return changeRow(store, row, options, limits);
      await lastValueFrom(registryOf(store).register(row.key, callContext));
      await unlessErasedSince(store, row.key, erased, async () => {
        const restored: string[] = [];
        const onChange: ChangeOptions['onChange'] = (made) => {
          if (made.kind === 'put back' || made.kind === 'overwrite') restored.push(made.item);
          options.onChange(made);
        };
        await changeRow(store, row, { ...options, onChange }, limits);
        if (restored.length > 0 && sharedData.has(row.key)) await announce(store, sharedData.noticeOf(row.key));
        return restored;
      });
    });
    limits.report();
    if (changes.isEmpty && changes.omissions === '' && lists.remedy === null) {
      // A script may repeat a restore, so this is not a failure.
      if (ifUnchanged === undefined) output.warn('there was nothing to restore, so no list was changed');
      else output.print(ifUnchanged);
    }
  } catch (error) {
    throw new CommandError(`the restore is incomplete; run it again to resume: ${(error as Error).message}`, { cause: error });
  } finally {
    progress.end();
    connection.close();
    for (const line of [...lists.lines, changes.summary]) output.print(line);
  }
  const { omissions, isEmpty, fullLists } = changes;
  if (omissions !== '' && !isEmpty) output.warn(omissions);
  const failures = [
    omissions !== '' && isEmpty && `restored nothing: ${omissions}`,
    fullLists > 0 &&
      `${counted(fullLists, 'list has', 'lists have')} no room for all restored items${isDryRun ? '' : '; the others are complete'}`,
    lists.remedy,
  ].filter(Boolean);
  if (failures.length > 0) throw new CommandError(failures.join('\n'));
}

function announce(store: RepairedStore, { item, value, ...key }: RowKey & NewItem): Promise<unknown> {
  return lastValueFrom(store.write({ ...key, item, operation: { kind: 'add', value }, level: 'QUORUM' }, callContext()));
}
