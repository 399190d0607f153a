/**
 * Lets commands find a list by its name. They cannot load a team's code, so each process publishes its declarations at startup, in
 * one row of the system table. Unlike the registry, this row is not needed for an erasure to be complete.
 */
import { defer, forkJoin, map, type Observable } from 'rxjs';
import { BUILT_IN_LIST_TABLES, type Item, LIST_DECLARATIONS, type RowKey, TriptychError } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { storedValue } from './stored-value.js';
import { registeredLists } from './list-registry.js';
import type { NextContext, RowReader } from './read-row.js';
import { partsOfRow, type StoredList } from './subjects.js';

export interface NamedList extends StoredList {
  /** The name in the declaration. Absent if the list is known only from its rows. */
  readonly declaredAs?: string;
  /** The JSON Schema of the values, or null if the list has none. Absent if it is unknown. */
  readonly schema?: object | null;
}

/** A larger schema would not fit into an item, and is left out. */
const SCHEMA_MAX_BYTES = 8_000;

export const BUILT_IN_LISTS: readonly NamedList[] = BUILT_IN_LIST_TABLES.map((table) => ({
  table,
  name: table,
  isShared: false,
}));

/** Returns a name that no other list has, such as `user-maps.cart`, or `user-maps.@cart` for a shared list. */
export const fullNameOf = ({ table, name, isShared }: StoredList): string => `${table}.${isShared ? '@' : ''}${name}`;

export function isRowOfList(key: RowKey, list: StoredList): boolean {
  const found = partsOfRow(key);
  return found !== null && fullNameOf(found.list) === fullNameOf(list);
}

export const declarationItem = ({ table, name, isShared, declaredAs }: NamedList): string =>
  [table, name, isShared ? 'group' : 'user', declaredAs].join('.');

/**
 * Emits once a quorum has the declaration. Fails with the errors of a write.
 * @param notice see limit-notices.ts in libs/services/retention
 */
export function publishList(
  store: Pick<ListStore, 'write'>,
  list: Required<NamedList>,
  context: NextContext,
  notice?: object,
): Observable<unknown> {
  const whole = JSON.stringify({ schema: list.schema, lease: notice });
  const json = Buffer.byteLength(whole) <= SCHEMA_MAX_BYTES ? whole : JSON.stringify({ lease: notice });
  const operation = { kind: 'add', value: Buffer.from(`\u0001${json}`) } as const;
  const item = declarationItem(list);
  return defer(() => store.write({ ...LIST_DECLARATIONS, item, operation, level: 'QUORUM' }, context()));
}

/** Decodes the items of `LIST_DECLARATIONS`, most recently published first. */
export const declarationsIn = (items: readonly Item[]): NamedList[] =>
  items
    .toSorted((a, b) => b.writtenAtMs - a.writtenAtMs)
    .map(({ item, value }) => {
      const [table = '', name = '', owner, declaredAs = ''] = item.split('.');
      const { schema } = Object(storedValue(value)) as NamedList;
      return { table, name, isShared: owner === 'group', declaredAs, ...(schema !== undefined && { schema }) };
    });

/** Emits the lists that the cluster knows of. A list can appear several times. */
export const knownLists = (store: RowReader, context: NextContext): Observable<NamedList[]> =>
  forkJoin([
    readList(store, LIST_DECLARATIONS, context).pipe(map(declarationsIn)),
    registeredLists(store, false, context),
    registeredLists(store, true, context),
  ]).pipe(map((lists) => [...BUILT_IN_LISTS, ...lists.flat()]));

export const listsNamed = (lists: readonly NamedList[], name: string): NamedList[] =>
  lists.filter((list) => [list.declaredAs, list.name, fullNameOf(list)].includes(name));

/**
 * @param name the declared, stored or full name
 * @param isGroup whether the selected owner is a group, if there is one
 * @throws TriptychError REQUEST_INVALID unless exactly one list of that kind of owner has the name
 */
export function findList(lists: readonly NamedList[], name: string, isGroup?: boolean): NamedList {
  const named = listsNamed(lists, name);
  const found = named.filter(({ isShared }) => isShared === (isGroup ?? isShared));
  if (found.length === 0 && named.length > 0) {
    const remedy = isGroup ? 'users, so --group does not apply' : 'groups: use --group';
    throw new TriptychError('REQUEST_INVALID', `the list ${name} belongs to ${remedy}`);
  }
  const fullNames = [...new Set(found.map(fullNameOf))].sort();
  if (fullNames.length === 1) return found.find(({ declaredAs }) => declaredAs === name) ?? found[0]!;
  const names = [...new Set(lists.map((list) => list.declaredAs ?? list.name))].sort().join(', ');
  throw new TriptychError(
    'REQUEST_INVALID',
    found.length === 0
      ? `there is no list ${JSON.stringify(name)}: choose one of ${names}, or first start the application that declares it`
      : `several lists have had the name ${name}: choose ${fullNames.join(' or ')}`,
  );
}
