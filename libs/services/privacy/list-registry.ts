/**
 * The names of all declared lists that the cluster has ever stored. Rows are partitioned by a hash, so a user's declared lists
 * cannot be found by a scan, and a process knows only the lists that it declares itself. A list is therefore registered before its
 * first write, and never unregistered. The registry is one row of the system table, with an item `TABLE.LIST` for each list.
 * Shared lists have a second row, because earlier releases would take them for lists of users. The item of a dropped list has a
 * value, until the list is registered again.
 */
import { defer, map, type Observable, of, tap } from 'rxjs';
import {
  BUILT_IN_LIST_TABLES,
  type ConsistencyLevel,
  declaredListOf,
  LIST_REGISTRY,
  type RowKey,
  SHARED_LIST_REGISTRY,
  sharedListOf,
} from '@app/contracts';
import { type ListStore, readList, readRow } from '@app/list-store';
import type { NextContext, RowReader } from './read-row.js';
import { declaredRow, isRowOfSubject, partsOfSubject, type StoredList } from './subjects.js';

const registryRow = (isShared: boolean): RowKey => (isShared ? SHARED_LIST_REGISTRY : LIST_REGISTRY);
const REGISTER = { kind: 'add', value: new Uint8Array(0) } as const;
const MARK_DROPPED = { kind: 'add', value: Buffer.from('\u0001{"isDropped":true}') } as const;

const registries = new WeakMap<object, ListRegistry>();

/** Returns the registry that writes through this store. It remembers what it has registered. */
export function registryOf(store: Pick<ListStore, 'write'>): ListRegistry {
  if (!registries.has(store)) registries.set(store, new ListRegistry(store));
  return registries.get(store)!;
}

class ListRegistry {
  readonly #registered = new Set<string>();

  constructor(private readonly store: Pick<ListStore, 'write'>) {}

  /** Whether the row belongs to a declared list that this process has not registered yet. */
  lacks(key: RowKey): boolean {
    const name = nameOf(key);
    return name !== null && !this.#registered.has(name);
  }

  /** Emits once the row's list is registered at a quorum. Fails with the errors of a write, without a `pending` to retry. */
  register(key: RowKey, context: NextContext): Observable<unknown> {
    return defer(() => {
      if (!this.lacks(key)) return of(null);
      const name = nameOf(key)!;
      return this.store
        .write(
          { ...registryRow(name.includes('@')), item: name.replace('@', ''), operation: REGISTER, level: 'QUORUM' },
          context(),
        )
        .pipe(tap(() => this.#registered.add(name)));
    });
  }
}

function nameOf(key: RowKey): string | null {
  const declared = declaredListOf(key);
  if (declared !== null) return `${key.table}.${declared.list}`;
  const shared = sharedListOf(key);
  return shared && `${key.table}.@${shared.list}`;
}

/** Parses `TABLE.LIST`. */
function listIn(item: string, isShared: boolean): StoredList {
  const dot = item.indexOf('.');
  return { table: item.slice(0, dot), name: item.slice(dot + 1), isShared };
}

export const registeredLists = (store: RowReader, isShared: boolean, context: NextContext): Observable<StoredList[]> =>
  readList(store, registryRow(isShared), context).pipe(map((items) => items.map(({ item }) => listIn(item, isShared))));

/** Emits the registered lists that have not been dropped. */
export const listsInUse = (
  store: Pick<ListStore, 'list' | 'get'>,
  isShared: boolean,
  level: ConsistencyLevel,
  context: NextContext,
): Observable<StoredList[]> =>
  readRow(store, { ...registryRow(isShared), level }, context).pipe(
    map(({ items }) => items.filter(({ value }) => value.length === 0).map(({ item }) => listIn(item, isShared))),
  );

/** Frees a list's name for a list of another kind or owner (replaced-list.ts). Fails with the errors of a write. */
export const markDropped = (
  store: Pick<ListStore, 'write'>,
  { table, name, isShared }: StoredList,
  context: NextContext,
): Observable<unknown> =>
  defer(() =>
    store.write({ ...registryRow(isShared), item: `${table}.${name}`, operation: MARK_DROPPED, level: 'QUORUM' }, context()),
  );

/** Emits the keys of all rows that may hold data of the subject: the built-in lists, and then the declared lists by name. */
export function rowsOfUser(store: RowReader, subject: string, context: NextContext): Observable<RowKey[]> {
  const { id, isGroup } = partsOfSubject(subject);
  return registeredLists(store, isGroup, context).pipe(
    map((lists) => lists.map((list) => declaredRow(list, id))),
    map((declared) => [
      ...BUILT_IN_LIST_TABLES.map((table) => ({ table, row: id })),
      ...declared.sort((a, b) => Number(a.row > b.row) - Number(a.row < b.row)),
    ]),
    map((keys) => keys.filter((key) => isRowOfSubject(key, subject))),
  );
}
