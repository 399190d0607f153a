/** The commands that read a backup: `export`, and `restore` into a running cluster. */
import { backupLocation, readTime, TIME_EXPECTED } from '@app/environment';
import { ID_PATTERN, zoneId, type RowKey } from '@app/contracts';
import type { RestoredRows } from '@app/store/adapters';
import { connectListStore, whenReady, type ListStoreConnectionOptions } from '@app/store-client';
import { type ClusterRecord, certificatesIn, networkFor, OWN_CALLS } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { timeOf } from './choose-restore-point.js';
import { exportTable, requireTable } from './export.js';
import { inTurns } from './in-turns.js';
import { ListChanges, type ChangeOptions, type Rows } from './list-changes.js';
import { putBack, rowsOfTable, rowsOfUser } from './put-back.js';
import { withBackup } from './read-backup.js';
import { withRemovals } from './removed-between.js';
import { repairRow, type RepairedStore } from './repair-row.js';

export const BACKUP_USAGE = `  export TABLE --from DIR [--at TIME]          prints a table of a backup as JSON lines
  restore --from DIR --undo-removals TIME TIME puts back what was removed between the two times
  restore --from DIR --user USER [--at TIME]   puts back what the lists of a user had
  restore --from DIR --table TABLE [--at TIME] replays the adds and removals that a table has lost
    [--with-removed]                           instead restores every item that the table had, even items removed since
  --dry-run                                    with restore: lists the changes, and makes none`;

export interface BackupWords {
  readonly command: string | undefined;
  /** Words after the command that belong to no option. */
  readonly rest: readonly string[];
  readonly from?: string | undefined;
  readonly at?: string | undefined;
  readonly user?: string | undefined;
  readonly table?: string | undefined;
  readonly 'with-removed'?: boolean | undefined;
  readonly 'dry-run'?: boolean | undefined;
  readonly 'undo-removals'?: string | undefined;
}

export interface ReadingPorts {
  /** The key of the backup; null if it is not encrypted. */
  readonly keyFile: string | null;
  /** How to reach the running cluster. */
  readonly findCluster: () => Promise<ListStoreConnectionOptions>;
  readonly print: (line: string) => void;
}

export interface BackupCommandPorts extends Pick<ReadingPorts, 'keyFile' | 'print'> {
  readonly dataDirectory: string;
  readonly readCluster: () => Promise<ClusterRecord>;
}

/** For a cluster of `npm start`. As runReadingCommand. */
export function runBackupCommand(
  words: BackupWords,
  { dataDirectory, readCluster, ...ports }: BackupCommandPorts,
): Promise<boolean> {
  return runReadingCommand(words, { ...ports, findCluster: async () => localConnection(await readCluster(), dataDirectory) });
}

/** Returns false if the words are no complete command. @throws CommandError */
export async function runReadingCommand(words: BackupWords, ports: ReadingPorts): Promise<boolean> {
  const {
    command,
    rest,
    from,
    at,
    user,
    table,
    'undo-removals': since,
    'with-removed': withRemoved = false,
    'dry-run': isDryRun = false,
  } = words;
  if (!from) return false;
  const backup = backupLocation(from);
  const { keyFile, print } = ports;
  const [first] = rest;
  const kinds = [user, table, since].filter((option) => option !== undefined).length;
  if (command === 'export' && first !== undefined && rest.length === 1 && kinds === 0) {
    await exportTable(first, { backup, keyFile, atMs: timeIn(at) }, print);
    return true;
  }
  if (command !== 'restore' || kinds !== 1 || (withRemoved && table === undefined)) return false;
  if (since !== undefined) {
    if (first === undefined || rest.length > 1 || at !== undefined) return false;
    const [fromMs, toMs] = [timeIn(since), timeIn(first)];
    if (fromMs! >= toMs!) throw new CommandError(`${since} is not before ${first}`);
    const target = { cluster: await ports.findCluster(), isDryRun, print };
    await withRemovals({ backup, keyFile, fromMs: fromMs!, toMs: toMs!, print }, async ({ rows, gap }) => {
      await change(target, rows, putBack);
      if (gap === null) return;
      throw new CommandError(
        `the backup lacks part of the logs ${gap}, so items that were both added and removed in that period ` +
          'may be missing; all other items are complete',
      );
    });
    return true;
  }
  if (rest.length > 0) return false;
  if (user !== undefined && !ID_PATTERN.test(user))
    throw new CommandError(`--user is ${JSON.stringify(user)}: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -`);
  if (table !== undefined) requireTable(table);
  const atMs = timeIn(at);
  const target = { cluster: await ports.findCluster(), isDryRun, print };
  await withBackup({ backup, keyFile, atMs }, (rows, chosen) => {
    const asOf = `as of ${timeOf(chosen.atMs)}`;
    if (user !== undefined) {
      if (rowsOfUser(rows, user).next().done === true) print(`the backup has no items for ${user} ${asOf}`);
      return change(target, rowsOfUser(rows, user), putBack);
    }
    if (withRemoved) return change(target, rowsOfTable(rows, table!), putBack);
    const ifUnchanged = `found no lost writes in the backup ${asOf}: if data was lost before then, choose an earlier time with --at`;
    return change({ ...target, ifUnchanged }, keysOfTable(rows, table!), (store, { key }, options) =>
      repairRow(store, rows, key, options),
    );
  });
  return true;
}

/** Includes rows that are empty in the backup, because the cluster may still have their last items. */
async function* keysOfTable(rows: RestoredRows, table: string): AsyncGenerator<{ readonly key: RowKey }> {
  for await (const key of inTurns(rows.rowsOf(table))) yield { key };
}

/** Null if there is none. */
function timeIn(text: string | undefined): number | null {
  if (text === undefined) return null;
  const ms = readTime(text);
  if (ms === undefined) throw new CommandError(`${JSON.stringify(text)} is not ${TIME_EXPECTED}`);
  return ms;
}

const PROGRESS_MS = 5_000;

interface Target extends Pick<ReadingPorts, 'print'> {
  readonly cluster: ListStoreConnectionOptions;
  readonly isDryRun: boolean;
  /** Printed if the restore completes without any change. */
  readonly ifUnchanged?: string;
}

/** @throws CommandError if any change could not be made */
async function change<Row extends { readonly key: RowKey }>(
  { cluster, isDryRun, ifUnchanged, print }: Target,
  rows: Rows<Row>,
  changeRow: (store: RepairedStore, row: Row, options: ChangeOptions) => Promise<void>,
): Promise<void> {
  const changes = new ListChanges(isDryRun, print);
  const connection = connectListStore(cluster);
  const progress = isDryRun ? undefined : setInterval(() => print(changes.summary), PROGRESS_MS);
  try {
    await whenReady(connection);
    await changes.apply(rows, (row, options) => changeRow(connection.store, row, options));
    if (ifUnchanged !== undefined && changes.isEmpty) print(ifUnchanged);
  } catch (error) {
    throw new CommandError(`the restore is not complete; repeat it to go on: ${(error as Error).message}`, { cause: error });
  } finally {
    clearInterval(progress);
    connection.close();
    print(changes.summary);
  }
  const { fullLists } = changes;
  if (fullLists > 0)
    throw new CommandError(
      `${fullLists} ${fullLists === 1 ? 'list has' : 'lists have'} no room for everything that was to be put back; all others are complete`,
    );
}

function localConnection(
  { processes, clusterId, tls = 'off' }: ClusterRecord,
  dataDirectory: string,
): ListStoreConnectionOptions {
  const seeds = processes.filter(({ role }) => role === 'store');
  const network = networkFor(tls, { directory: certificatesIn(dataDirectory), clusterId });
  return { seeds, clusterId, nodeName: OWN_CALLS.name, zone: seeds[0]?.zone ?? zoneId(''), network };
}
