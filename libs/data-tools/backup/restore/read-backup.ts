/** Reads the rows of a backup as of a given time, without changing the backup. */
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { DECLARED_LIST_TABLES, STORED_TABLES, type RowKey, SYSTEM_TABLE, sharedListOf, TriptychError } from '@app/contracts';
import { RestoredRows, type restoreNodes } from '@app/store/adapters';
import { CommandError, counted, type Output } from '@app/terminal';
import { timeOf } from '../format/restore-point.js';
import { whenStopped, withCleanUp } from '../stopping.js';
import { BackupErasures } from './backup-erasures.js';
import { openBackup, type BackupSource, type OpenedBackup } from './choose-restore-point.js';
import { skippedMember } from './list-changes.js';

/** The name of a restore's work folder. A node does not start while this folder exists in its data directory. */
export const RESTORING = 'restoring';
const ROWS_PER_ITERATION = 100;

type RestoreOptions = Required<Parameters<typeof restoreNodes>[0]>;
type MergeOptions = Pick<RestoreOptions, 'tables' | 'onMerged' | 'onSkipped' | 'onDamaged'>;

export interface ReadBackup extends OpenedBackup {
  /** A temporary directory for downloaded files. It is removed afterwards. */
  readonly scratch: string;
  /** The erasures that have been applied to the rows. */
  readonly applied: BackupErasures;
}

/**
 * Merges the rows of all nodes into a temporary directory (TMPDIR), leaves out erased users, and passes the rows to `use`.
 * @throws CommandError if the backup cannot be read at the requested time; any error from `use`
 */
export async function withBackup<T>(
  source: BackupSource,
  output: Output,
  use: (rows: RestoredRows, read: ReadBackup) => Promise<T> | T,
): Promise<T> {
  return withRows(await openBackup(source, output.warn), output, use);
}

/**
 * Like `withBackup`, for a backup that is already open.
 * @param opened its `storeId` identifies the target store, if all rows are restored into one
 */
export async function withRows<T>(
  opened: OpenedBackup & { readonly storeId?: string },
  output: Output,
  use: (rows: RestoredRows, read: ReadBackup) => Promise<T> | T,
): Promise<T> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-backup-'));
  const scratch = path.join(directory, 'fetched');
  // The directory holds the lists in plaintext even if the backup is encrypted, so it must also be removed after a signal.
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  const read = async (): Promise<T> => {
    const open = (options: MergeOptions) =>
      RestoredRows.open({ ...options, chains: opened.chainsIn(scratch), directory, storeId: opened.storeId ?? '' });
    const rows = await merge(opened, directory, { ...output, print: () => {} }, open);
    try {
      const applied = await BackupErasures.apply(rows, opened, path.join(directory, 'erasures'), output.warn);
      return await use(rows, { ...opened, scratch, applied });
    } finally {
      await rows.close();
    }
  };
  return withCleanUp(remove, () => whenStopped(remove, read));
}

/**
 * Runs `restore`, which fills a data directory. If a signal interrupts the restore, the work folder is emptied but left in place,
 * so that no node starts on incomplete data.
 * @throws CommandError
 */
export async function restoreInto(
  directory: string,
  opened: OpenedBackup,
  output: Output,
  restore: (options: MergeOptions & Pick<RestoreOptions, 'edit'>) => Promise<void>,
): Promise<void> {
  output.print(`Restoring the lists as of ${timeOf(opened.atMs)} from ${opened.files.location} into ${directory} ...`);
  const folder = path.join(directory, RESTORING);
  const empty = (): void => {
    for (const name of existsSync(folder) ? readdirSync(folder) : [])
      rmSync(path.join(folder, name), { recursive: true, force: true, maxRetries: 3 });
  };
  const edit = async (rows: RestoredRows): Promise<void> => {
    const applied = await BackupErasures.apply(rows, opened, path.join(folder, 'erasures'), output.warn);
    for (const line of applied.lines()) output.print(line);
    await leaveOutErasedMembers(rows, applied, output);
  };
  await whenStopped(empty, () => merge(opened, directory, output, (options) => restore({ ...options, edit })));
}

/** For restores that copy whole rows. Each item is named, because it may be a product that only shares its id with the user. */
export async function leaveOutErasedMembers(rows: RestoredRows, { erased }: BackupErasures, output: Output): Promise<void> {
  if (erased.isEmpty) return;
  const edits: { key: RowKey; remove: string[] }[] = [];
  for (const table of Object.values(DECLARED_LIST_TABLES)) {
    for await (const key of inSlices(rows.rowsOf(table))) {
      if (sharedListOf(key) === null) continue;
      const remove = rows.items(key).flatMap((one) => (erased.namesErasedUser(one) ? one.item : []));
      for (const item of remove) output.warn(skippedMember(key, item));
      if (remove.length > 0) edits.push({ key, remove });
    }
  }
  await rows.edit(edits);
}

/** Runs `work`, which merges the chains into a directory, and reports its progress and errors. */
async function merge<T>(opened: OpenedBackup, directory: string, output: Output, work: (options: MergeOptions) => Promise<T>) {
  const progress = output.progress({ label: 'reading the backup', unit: 'nodes', total: opened.chainsIn('').length });
  let done = 0;
  const onMerged: MergeOptions['onMerged'] = ({ folder }, { rows, damagedRows }) => {
    progress.update({ done: ++done });
    const damage = damagedRows === 0 ? '' : `; ${damagedRows} damaged, to be completed from other nodes`;
    output.print(`${path.basename(folder)}: ${counted(rows, 'row')}${damage}`);
  };
  const onSkipped: MergeOptions['onSkipped'] = ({ table, row }, cause) => {
    const problem = `this release cannot process row ${JSON.stringify(row)} of ${table} (${String(cause)})`;
    // Without the records of erasures, a restore would bring erased data back.
    if (table === SYSTEM_TABLE && row.includes('erasures')) throw new CommandError(`the backup cannot be restored: ${problem}`);
    output.warn(`${problem}; the row is left out, and stays in the backup`);
    opened.onIncomplete?.();
  };
  try {
    return await work({ tables: STORED_TABLES, onMerged, onSkipped, onDamaged: opened.leaveOut });
  } catch (error) {
    if (error instanceof CommandError) throw error;
    const into = error instanceof TriptychError ? '' : ` into ${directory}`;
    throw new CommandError(`the backup cannot be restored${into}: ${(error as Error).message}`, { cause: error });
  } finally {
    progress.end();
  }
}

/** Yields the same rows, but lets signal handlers and timers run in between. */
export async function* inSlices<Row>(rows: Iterable<Row>): AsyncGenerator<Row> {
  let count = 0;
  for (const row of rows) {
    if (++count % ROWS_PER_ITERATION === 0) await nextIteration();
    yield row;
  }
}

export async function countRows(rows: RestoredRows, table: string): Promise<number> {
  let count = 0;
  for await (const _ of inSlices(rows.rowsOf(table))) count++;
  return count;
}
