/** Reads each store node's copy of a list from its admin port. A gateway would hide a stale copy by using another replica. */
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import type { HeldRow } from '@app/contracts';
import { concurrently } from '../concurrently.js';
import { tryAdmin } from './cluster-processes.js';

export interface ListCopies {
  readonly user: string;
  /** Row digest by node, for the nodes that hold a copy. Null if the copy has no vote or the node did not respond. */
  readonly digests: ReadonlyMap<string, string | null>;
}

const AT_ONCE = 16;

export async function copiesOf(
  cluster: ClusterConnection,
  stores: readonly ProcessRecord[],
  users: readonly string[],
): Promise<ListCopies[]> {
  const copies: ListCopies[] = [];
  await concurrently(users, AT_ONCE, async (user) => {
    const rows = await Promise.all(stores.map((store) => tryAdmin<HeldRow>(cluster, store, `rows/favorites/${user}`)));
    const digests = rows.flatMap((row, index) =>
      row?.context.length === 0 ? [] : [[stores[index]!.name, row?.vote ? row.digest : null] as const],
    );
    copies.push({ user, digests: new Map(digests) });
  });
  return copies;
}
