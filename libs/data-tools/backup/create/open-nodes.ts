/**
 * Connects a backup to the store nodes. The nodes send their files over the wire protocol (core/backup/backup-messages.ts in
 * libs/store), both in a local cluster and in a production deployment.
 */
import { randomUUID } from 'node:crypto';
import { type BackedUpCluster, wireFailureReason } from '@app/cluster-admin';
import { RemoteNode, type ArchiveCipher } from '@app/store/adapters';

/** The responses of the store nodes to one request. */
export interface Responses<T> {
  readonly byNode: ReadonlyMap<string, T>;
  /** For each node that is not in `byNode`, a sentence that says why it is missing. */
  readonly absences: readonly string[];
}

/**
 * Begins a backup run on every store node that responds. Call this before sending the mark (mark-nodes.ts), and close the
 * returned nodes when the run ends.
 * @param bytesPerSecond the rate limit for reading from a node
 * @param earlier the responses to an earlier call of this run, which does not wait for the same node twice
 */
export async function openNodes(
  { stopped, identity, network, ...cluster }: BackedUpCluster,
  options: { readonly cipher: ArchiveCipher | null; readonly bytesPerSecond: number },
  earlier?: Responses<unknown>,
): Promise<Responses<RemoteNode>> {
  const members = cluster.members.filter(({ node }) => earlier?.byNode.has(node) ?? true);
  const run = randomUUID();
  const open = async (member: (typeof members)[number]): Promise<RemoteNode | string> =>
    stopped.includes(member.node)
      ? 'it is not running'
      : RemoteNode.begin({ ...options, member, identity, network, run }).catch((error: unknown) =>
          wireFailureReason(error, identity),
        );
  const responses = { byNode: new Map<string, RemoteNode>(), absences: [...(earlier?.absences ?? [])] };
  for (const [index, outcome] of (await Promise.all(members.map(open))).entries()) {
    const { node } = members[index]!;
    if (typeof outcome === 'string') responses.absences.push(`${node} cannot be backed up (${outcome})`);
    else responses.byNode.set(node, outcome);
  }
  return responses;
}
