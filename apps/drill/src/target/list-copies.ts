/** Reads each store node's copy of a list from its admin port. A gateway would hide a stale copy by using another replica. */
import { ADMIN_API, type AdminCall, callTo } from '@app/admin-api';
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { DECLARED_LIST_TABLES, type HeldRow, LIST_DECLARATIONS, listRowPrefix, type RowKey, sharedRowName } from '@app/contracts';
import { concurrently } from '@app/runtime';
import { CommandError } from '@app/terminal';
import type { CheckedList } from '../load/checked-list.js';
import { pace } from '../load/pace.js';
import { ADMIN_TIMEOUT_MS } from './cluster-processes.js';

export interface ListCopies {
  readonly user: string;
  /** Row digest by node, for the nodes that hold a copy. Null if the copy has no vote or the node did not respond. */
  readonly digests: ReadonlyMap<string, string | null>;
}

/** Each read leaves an idle connection to every node. When a zone is killed, closing them competes with its failover. */
const AT_ONCE = 2;
/** A production deployment has its own cores, and is further away. */
const PACED_AT_ONCE = 16;
const REPLICAS = 3;

const rowCall = (key: RowKey): AdminCall<HeldRow> => callTo(ADMIN_API.row, { parameters: key, timeoutMs: ADMIN_TIMEOUT_MS });
const favoritesOf = (user: string): RowKey => ({ table: 'favorites', row: user });

/** Returns null for each node that does not respond. */
const readCopies = (cluster: ClusterConnection, stores: readonly ProcessRecord[], key: RowKey): Promise<(HeldRow | null)[]> =>
  Promise.all(stores.map((store) => cluster.admin(store, rowCall(key)).catch(() => null)));

/** Returns why the copies of the store nodes cannot be read, or null if they can. */
export async function whyNoCopies(
  cluster: Pick<ClusterConnection, 'admin'> | null,
  stores: readonly ProcessRecord[],
  user: string,
): Promise<string | null> {
  if (cluster === null) return 'the store nodes are unknown; add --context NAME';
  if (stores.length === 0) return 'the cluster has no store nodes of the built-in engine';
  return cluster.admin(stores[0]!, rowCall(favoritesOf(user))).then(
    () => null,
    (error: Error) =>
      error instanceof CommandError ? `comparing replicas requires a credential with the role admin (${error.message})` : null,
  );
}

/**
 * Returns a function that gives the key of a user's row. The API does not tell whether a list is shared or renamed, so this
 * looks for the row. Returns null if there is none, because empty rows would always be equal.
 * @param filled a user whose list has items
 */
export async function rowKeysOf(
  cluster: ClusterConnection,
  stores: readonly ProcessRecord[],
  list: CheckedList,
  filled: string,
): Promise<((user: string) => RowKey) | null> {
  if (list === undefined) return favoritesOf;
  const table = DECLARED_LIST_TABLES[list.kind];
  const declarations = (await readCopies(cluster, stores, LIST_DECLARATIONS)).flatMap((row) => row?.items ?? []);
  // A declaration is named TABLE.STORED_NAME.OWNER.NAME.
  const storedNames = declarations.flatMap(({ item }) => (item.endsWith(`.${list.name}`) ? item.split('.')[1]! : []));
  for (const name of new Set([...storedNames, list.name])) {
    for (const isShared of [true, false]) {
      const keyOf = (user: string): RowKey => ({ table, row: isShared ? sharedRowName(user, name) : listRowPrefix(user) + name });
      if ((await readCopies(cluster, stores, keyOf(filled))).some((row) => row && row.context.length > 0)) return keyOf;
    }
  }
  return null;
}

/** @param perS limit on the rows that are read per second */
export async function copiesOf(
  cluster: ClusterConnection,
  stores: readonly ProcessRecord[],
  keyOf: (user: string) => RowKey,
  users: readonly string[],
  perS?: number,
): Promise<ListCopies[]> {
  const copies: ListCopies[] = [];
  const next = pace(perS && perS / Math.min(REPLICAS, stores.length));
  await concurrently(users, perS === undefined ? AT_ONCE : PACED_AT_ONCE, async (user) => {
    await next();
    const rows = await readCopies(cluster, stores, keyOf(user));
    const digests = rows.flatMap((row, index) =>
      row?.context.length === 0 ? [] : [[stores[index]!.name, row?.vote ? row.digest : null] as const],
    );
    copies.push({ user, digests: new Map(digests) });
  });
  return copies;
}
