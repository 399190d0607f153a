/**
 * Names the rows that belong to a user. In the table of a built-in list, the row name is the user id. Declared lists share two
 * tables, where the row name is `USER:LIST`. Neither part can contain a colon, so a user's lists are adjacent when rows are
 * sorted by name.
 */
import { ID_PATTERN } from './ids.js';
import type { RowKey } from './store-messages.js';
import { BUILT_IN_LIST_TABLES, DECLARED_LIST_TABLES, SYSTEM_TABLE } from './stored-tables.js';

/** Has an item `TABLE.LIST` for each declared list that the cluster has ever stored. */
export const LIST_REGISTRY: RowKey = { table: SYSTEM_TABLE, row: 'declared-lists' };
/** The same for shared lists. */
export const SHARED_LIST_REGISTRY: RowKey = { table: SYSTEM_TABLE, row: 'shared-lists' };
/** Has an item `TABLE.STORED-NAME.OWNER.NAME` for each declaration, where OWNER is `user` or `group`. */
export const LIST_DECLARATIONS: RowKey = { table: SYSTEM_TABLE, row: 'list-declarations' };
/** Has an item `TABLE.STORED-NAME.OWNER.LIMITS` for each distinct limit with which a list has been declared. */
export const LIST_LIMITS: RowKey = { table: SYSTEM_TABLE, row: 'list-limits' };
/** Has an item for each source of personal data that an application keeps outside the store. */
export const USER_DATA_SOURCES: RowKey = { table: SYSTEM_TABLE, row: 'user-data-sources' };

export const LIST_NAME_PATTERN = /^[a-z][a-z0-9-]{0,39}$/;

/** Returns the prefix that the row names of a user's declared lists share. */
export const listRowPrefix = (user: string): string => `${user}:`;

/** Returns the user and the list that a row of a declared list belongs to, or null for any other row. */
export function declaredListOf({ table, row }: RowKey): { readonly user: string; readonly list: string } | null {
  if (table !== DECLARED_LIST_TABLES.set && table !== DECLARED_LIST_TABLES.map) return null;
  const colon = row.lastIndexOf(':');
  return colon < 0 ? null : { user: row.slice(0, colon), list: row.slice(colon + 1) };
}

/** A shared list's row is `GROUP@LIST`. It belongs to no user, so export and erasure skip it, whatever the id of the group. */
export const sharedRowName = (group: string, list: string): string => `${group}@${list}`;

/** Returns the group and the list that a row of a shared list belongs to, or null for any other row. */
export function sharedListOf({ table, row }: RowKey): { readonly group: string; readonly list: string } | null {
  if (table !== DECLARED_LIST_TABLES.set && table !== DECLARED_LIST_TABLES.map) return null;
  const at = row.lastIndexOf('@');
  const [group, list] = [row.slice(0, at), row.slice(at + 1)];
  return at > 0 && ID_PATTERN.test(group) && LIST_NAME_PATTERN.test(list) ? { group, list } : null;
}

/** Returns the user who owns a row, or null if the row belongs to no user. */
export const ownerOfRow = (key: RowKey): string | null =>
  (BUILT_IN_LIST_TABLES as readonly string[]).includes(key.table) ? key.row : (declaredListOf(key)?.user ?? null);

/** The number of rows of erasure records that every release reads. @internal */
export const FIRST_ERASURE_ROWS = 256;

/** Whether the row takes the erasure records that a full row has no room for. Such a row needs data format 11. @internal */
export const isOverflowRow = ({ table, row }: RowKey): boolean =>
  table === SYSTEM_TABLE && Number(/^erasures\.(\d+)$/.exec(row)?.[1]) >= FIRST_ERASURE_ROWS;
