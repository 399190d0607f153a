/** Reads each store node's copy of a list from its admin port. A gateway would hide a stale copy by using another replica. */
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import type { HeldRow } from '@app/contracts';
import { concurrently } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { pace } from '../load/pace.js';
import { tryAdmin } from './cluster-processes.js';

export interface ListCopies {
  readonly user: string;
  /** Row digest by node, for the nodes that hold a copy. Null if the copy has no vote or the node did not respond. */
  readonly digests: ReadonlyMap<string, string | null>;
}

const AT_ONCE = 16;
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

/** @param perS limit on the rows that are read per second */
export async function copiesOf(
  cluster: ClusterConnection,
  stores: readonly ProcessRecord[],
  users: readonly string[],
  perS?: number,
): Promise<ListCopies[]> {
  const copies: ListCopies[] = [];
  const next = pace(perS && perS / Math.min(REPLICAS, stores.length));
  await concurrently(users, AT_ONCE, async (user) => {
    await next();
    const rows = await Promise.all(stores.map((store) => tryAdmin<HeldRow>(cluster, store, `rows/favorites/${user}`)));
    const digests = rows.flatMap((row, index) =>
      row?.context.length === 0 ? [] : [[stores[index]!.name, row?.vote ? row.digest : null] as const],
    );
    copies.push({ user, digests: new Map(digests) });
  });
  return copies;
}
