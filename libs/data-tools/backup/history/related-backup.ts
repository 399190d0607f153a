/** Keeps the lists of an unrelated cluster, such as a staging copy, out of a cluster that is in use. */
import { readRing } from '@app/cluster-admin';
import type { RingMember } from '@app/contracts';
import { processIdentity } from '@app/store';
import { RemoteNode } from '@app/store/adapters';
import type { ListStoreConnectionOptions } from '@app/store-client';
import { CommandError } from '@app/terminal';
import { tcpNetwork } from '@app/wire';
import type { RestorePoint } from '../format/restore-point.js';
import type { BackupSource } from '../restore/choose-restore-point.js';
import { type Evidence, evidenceOf, originOf } from './origin.js';
import { wasRestoredFrom } from './restore-name.js';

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
    const isKnown = (point: RestorePoint): boolean => ['own', 'inherited'].includes(originOf(point, evidence));
    // Nodes of 0.4.0 cannot tell, so only the name is left.
    const isOwn = evidence.directories.size === 0 || points.slice(points.indexOf(chosen)).some(isKnown);
    if ((hasSameName && isOwn) || wasRestoredFrom(points, evidence.restoredFrom)) return;
    const origin = hasSameName
      ? `another cluster named ${name}, such as a staging copy (or it is an outdated copy of this cluster's backup, or every node that knew it has lost its disk)`
      : `the cluster ${name}`;
    throw new CommandError(
      `${backup} is a backup of ${origin}, but the target is the cluster ${cluster.clusterId}, so nothing was changed: ` +
        `to let that backup add and remove items here anyway, add --from-cluster ${name}`,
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
  const ask = (member: RingMember) =>
    RemoteNode.stateOf({ ...wire, member }).then(
      (state) => [[member.node, state] as const],
      () => [],
    );
  const states = new Map((await Promise.all(members.map(ask))).flat());
  if (states.size === 0) throw new CommandError('no store node responds, so the origin of the backup cannot be checked');
  return evidenceOf(states);
}
