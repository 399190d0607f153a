/** Narrows a restore or an export to one owner, to one list, or to both. */
import { DECLARED_LIST_TABLES, LIST_DECLARATIONS, type RowKey, USER_TABLES } from '@app/contracts';
import {
  backupRowsOfUser,
  BUILT_IN_LISTS,
  coveringSubjects,
  declarationsIn,
  findList,
  fullNameOf,
  isRowOfList,
  isRowOfSubject,
  listsNamed,
  partsOfRow,
  type NamedList,
  type Owner,
  subjectOf,
} from '@app/privacy';
import type { RestoredRows } from '@app/store/adapters';
import { CommandError } from '@app/terminal';
import { inSlices } from './read-backup.js';

/** A row must match every field that is given. */
export interface RowFilter {
  readonly table?: string | undefined;
  readonly list?: string | undefined;
  readonly owner?: Owner | undefined;
}

/** Like `RowFilter`, but a row may be in any of several lists. */
export interface ListsFilter extends Omit<RowFilter, 'list'> {
  readonly lists?: readonly string[] | undefined;
}

export interface RowSelection {
  readonly tables: readonly string[];
  readonly has: (key: RowKey) => boolean;
  /** Yields the selected rows, including empty ones. */
  readonly keys: () => AsyncGenerator<RowKey>;
  /** Returns the name that selects the row's list with `--list`, or the table's name for a row of the catalog. */
  readonly nameOf: (key: RowKey) => string;
  readonly count: (matches?: (key: RowKey) => boolean) => Promise<number>;
  /** Returns those subjects of erasures that concern the selected owner. */
  readonly among: (subjects: ReadonlySet<string>) => ReadonlySet<string>;
}

/**
 * @param live the lists of the running cluster, which may have been renamed since the backup
 * @throws CommandError if the list or the group is unknown, or if the filter contradicts itself
 */
export async function selectRows(
  rows: RestoredRows,
  { table, lists: names, owner }: ListsFilter,
  live: readonly NamedList[] = [],
): Promise<RowSelection> {
  const known = [...live, ...(await listsIn(rows))];
  const lists = names?.map((name) => {
    const list = chooseList(known, name, owner);
    if (table === undefined || list.table === table) return list;
    throw new CommandError(`the list ${name} is in the table ${list.table}, not ${table}`);
  });
  if (owner) requireOwner(rows, owner);
  const only = table === undefined ? lists && [...new Set(lists.map((list) => list.table))] : [table];
  const tables = only ?? USER_TABLES;
  const subject = owner && subjectOf(owner);
  const has = (key: RowKey): boolean =>
    (!only || only.includes(key.table)) &&
    (!lists || lists.some((list) => isRowOfList(key, list))) &&
    (!subject || isRowOfSubject(key, subject));
  async function* keys(): AsyncGenerator<RowKey> {
    const sources = subject ? [backupRowsOfUser(rows, subject)] : tables.map((one) => rows.rowsOf(one));
    for (const source of sources) for await (const key of inSlices(source)) if (has(key)) yield key;
  }
  return {
    tables,
    has,
    keys,
    nameOf: (key) => uniqueNameOf(key, known),
    async count(matches = () => true) {
      let count = 0;
      for await (const key of keys()) if (matches(key)) count++;
      return count;
    },
    among: (subjects) => new Set([...subjects].filter((one) => !subject || coveringSubjects(one).includes(subject))),
  };
}

function uniqueNameOf(key: RowKey, known: readonly NamedList[]): string {
  const list = partsOfRow(key)?.list;
  if (list === undefined) return key.table;
  const fullName = fullNameOf(list);
  const name = listsNamed(known, fullName)[0]?.declaredAs ?? list.name;
  const named = new Set(listsNamed(known, name).map(fullNameOf));
  return named.size === 1 ? name : fullName;
}

function chooseList(lists: readonly NamedList[], name: string, owner: Owner | undefined): NamedList {
  try {
    return findList(lists, name, owner?.isGroup);
  } catch (cause) {
    throw new CommandError((cause as Error).message, { cause });
  }
}

async function listsIn(rows: RestoredRows): Promise<NamedList[]> {
  const stored = new Map<string, NamedList>();
  for (const table of Object.values(DECLARED_LIST_TABLES)) {
    for await (const key of inSlices(rows.rowsOf(table))) {
      const list = partsOfRow(key)?.list;
      if (list) stored.set(fullNameOf(list), list);
    }
  }
  return [...BUILT_IN_LISTS, ...declarationsIn(rows.items(LIST_DECLARATIONS)), ...stored.values()];
}

export const hasOwner = (rows: RestoredRows, owner: Owner): boolean =>
  backupRowsOfUser(rows, subjectOf(owner)).some(({ table, row }) => [...rows.rowsOf(table, row)].some((key) => key.row === row));

function requireOwner(rows: RestoredRows, { id, isGroup }: Owner): void {
  const hasGroup = hasOwner(rows, { id, isGroup: true });
  if (isGroup && !hasGroup) throw new CommandError(`the backup has no group ${id} at that time`);
  if (!isGroup && hasGroup && !hasOwner(rows, { id, isGroup }))
    throw new CommandError(`the backup has no user ${id}, but a group with that id: use --group ${id}`);
}
