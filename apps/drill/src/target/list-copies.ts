/** Reads each store node's copy of a list from its admin port. A gateway would hide a stale copy by using another replica. */
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { DECLARED_LIST_TABLES, type HeldRow, LIST_DECLARATIONS, listRowPrefix, sharedRowName } from '@app/contracts';
import { concurrently } from '@app/runtime';
import { CommandError } from '@app/terminal';
import type { CheckedList } from '../load/checked-list.js';
import { pace } from '../load/pace.js';
import { tryAdmin } from './cluster-processes.js';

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

/** Returns why the copies of the store nodes cannot be read, or null if they can. */
export async function whyNoCopies(
  cluster: Pick<ClusterConnection, 'admin'> | null,
  stores: readonly ProcessRecord[],
  user: string,
): Promise<string | null> {
  if (cluster === null) return 'the store nodes are unknown; add --context NAME';
  if (stores.length === 0) return 'the cluster has no store nodes of the built-in engine';
  return cluster.admin(stores[0]!, { method: 'GET', path: `rows/favorites/${user}`, timeoutMs: 5_000 }).then(
    () => null,
    (error: Error) =>
      error instanceof CommandError ? `comparing replicas requires a credential with the role admin (${error.message})` : null,
  );
}

/**
 * Returns a function that gives the path of a user's row. The API does not tell whether a list is shared or renamed, so this
 * looks for the row. Returns null if there is none, because empty rows would always be equal.
 * @param filled a user whose list has items
 */
export async function rowPathsOf(
  cluster: ClusterConnection,
  stores: readonly ProcessRecord[],
  list: CheckedList,
  filled: string,
): Promise<((user: string) => string) | null> {
  if (list === undefined) return (user) => `rows/favorites/${user}`;
  const table = `rows/${DECLARED_LIST_TABLES[list.kind]}`;
  const read = (path: string) => Promise.all(stores.map((store) => tryAdmin<HeldRow>(cluster, store, path)));
  const declarations = (await read(`rows/${LIST_DECLARATIONS.table}/${LIST_DECLARATIONS.row}`)).flatMap(
    (row) => row?.items ?? [],
  );
  // A declaration is named TABLE.STORED_NAME.OWNER.NAME.
  const storedNames = declarations.flatMap(({ item }) => (item.endsWith(`.${list.name}`) ? item.split('.')[1]! : []));
  for (const name of new Set([...storedNames, list.name])) {
    for (const isShared of [true, false]) {
      const pathOf = (user: string): string => `${table}/${isShared ? sharedRowName(user, name) : listRowPrefix(user) + name}`;
      if ((await read(pathOf(filled))).some((row) => row && row.context.length > 0)) return pathOf;
    }
  }
  return null;
}

/** @param perS limit on the rows that are read per second */
export async function copiesOf(
  cluster: ClusterConnection,
  stores: readonly ProcessRecord[],
  pathOf: (user: string) => string,
  users: readonly string[],
  perS?: number,
): Promise<ListCopies[]> {
  const copies: ListCopies[] = [];
  const next = pace(perS && perS / Math.min(REPLICAS, stores.length));
  await concurrently(users, perS === undefined ? AT_ONCE : PACED_AT_ONCE, async (user) => {
    await next();
    const rows = await Promise.all(stores.map((store) => tryAdmin<HeldRow>(cluster, store, pathOf(user))));
    const digests = rows.flatMap((row, index) =>
      row?.context.length === 0 ? [] : [[stores[index]!.name, row?.vote ? row.digest : null] as const],
    );
    copies.push({ user, digests: new Map(digests) });
  });
  return copies;
}
