/** Keeps the lists of an unrelated cluster, such as a staging copy, out of a cluster that is in use. */
import { readRing } from '@app/cluster-admin';
import { processIdentity } from '@app/store';
import { RemoteNode } from '@app/store/adapters';
import type { ListStoreConnectionOptions } from '@app/store-client';
import { CommandError } from '@app/terminal';
import { tcpNetwork } from '@app/wire';
import type { BackupSource } from '../restore/choose-restore-point.js';
import { type Evidence, evidenceOf, originOf, wasRestoredFrom } from './origin.js';

/** @param fromCluster the name that the operator has given for the cluster of the backup */
export function originCheck(
  cluster: ListStoreConnectionOptions,
  { backup, fromCluster }: { readonly backup: string; readonly fromCluster?: string | undefined },
): BackupSource['checkOrigin'] {
  return async (points, chosen) => {
    const { clusterId: name } = chosen;
    if (fromCluster === name) return;
    if (fromCluster !== undefined) throw new CommandError(`${backup} is a backup of the cluster ${name}, not of ${fromCluster}`);
    const evidence = await evidenceIn(cluster);
    const hasSameName = name === cluster.clusterId;
    // Nodes of 0.4.0 cannot tell, so only the name is left.
    const isOwn = evidence.directories.size === 0 || [chosen, points.at(-1)!].some((one) => originOf(one, evidence) !== 'other');
    if ((hasSameName && isOwn) || wasRestoredFrom(points, evidence)) return;
    const origin = hasSameName ? `another cluster named ${name}, or of a copy of this one` : `the cluster ${name}`;
    throw new CommandError(
      `${backup} is a backup of ${origin}, but the target is the cluster ${cluster.clusterId}, so nothing was changed: ` +
        `to restore its lists here anyway, add --from-cluster ${name}`,
    );
  };
}

async function evidenceIn({
  seeds,
  clusterId,
  nodeName: name,
  network = tcpNetwork(),
}: ListStoreConnectionOptions): Promise<Evidence> {
  const wire = { network, identity: processIdentity({ clusterId, name, role: 'gateway' }) };
  const { members } = await readRing(seeds, wire);
  const states = await Promise.all(members.map((member) => RemoteNode.stateOf({ ...wire, member }).catch(() => null)));
  return evidenceOf(new Map(states.flatMap((state, index) => (state === null ? [] : [[members[index]!.node, state]]))));
}
