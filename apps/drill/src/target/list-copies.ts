/** The copy of a list that each store node holds, read at its admin port. Gateways hide a stale copy: they answer from another replica. */
import type { HeldRow } from '@app/contracts';
import { concurrently } from '../concurrently.js';
import type { ClusterProcess, ClusterTarget } from './cluster-target.js';

export interface ListCopies {
  readonly user: string;
  /** Digest by node, for the nodes that hold a copy. Equal digests mean equal rows; null means a copy without a vote, or no answer. */
  readonly digests: ReadonlyMap<string, string | null>;
}

const AT_ONCE = 16;

export async function copiesOf(
  cluster: ClusterTarget,
  stores: readonly ClusterProcess[],
  users: readonly string[],
): Promise<ListCopies[]> {
  const copies: ListCopies[] = [];
  await concurrently(users, AT_ONCE, async (user) => {
    const held = await Promise.all(
      stores.map(
        async (store) =>
          [
            store.name,
            (await cluster.admin('GET', store, `rows/favorites/${user}`).catch(() => null)) as HeldRow | null,
          ] as const,
      ),
    );
    const digests = held.flatMap(([name, row]) =>
      row === null ? [[name, null] as const] : row.context.length === 0 ? [] : [[name, row.vote ? row.digest : null] as const],
    );
    copies.push({ user, digests: new Map(digests) });
  });
  return copies;
}
