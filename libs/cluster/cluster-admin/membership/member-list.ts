/** Collects and formats what `triptych members list` shows. */
import { textOfAddresses } from '@app/environment';
import { hostsIn } from '@app/store';
import { CommandError, tableOf } from '@app/terminal';
import type { ClusterConnection } from '../cluster-connection.js';
import { includes, pollMembers } from './read-members.js';

export interface ListedNode {
  readonly node: string;
  readonly zone: string;
  /** `host:port` of the wire port, or null if the node has never started. */
  readonly address: string | null;
  /** The weight after the current change, or null if the node is not a member. */
  readonly weight: number | null;
  readonly state: 'member' | 'joining' | 'leaving' | 'invited' | 'not a member';
  readonly responds: boolean;
}

/**
 * Returns one member for each host, followed by the other store nodes that the cluster knows.
 * @throws CommandError if no store node responds
 */
export async function listMembers(cluster: ClusterConnection): Promise<ListedNode[]> {
  const { latest, responding } = await pollMembers(cluster);
  if (latest === undefined) throw new CommandError('no store node responds');
  const [members, next] = [hostsIn(latest.members), latest.next && hostsIn(latest.next)];
  const responds = (node: string): boolean => responding.some(({ name }) => name === node);
  const all = [...new Map([...members, ...(next ?? [])].map((member) => [member.node, member])).values()];
  const listed = all.map(({ node, zone, host, port, weight }): ListedNode => {
    const state = !includes(members, node) ? 'joining' : includes(next ?? members, node) ? 'member' : 'leaving';
    return { node, zone, address: textOfAddresses([{ host, port }]), weight, state, responds: responds(node) };
  });
  const others = (await cluster.enrolledProcesses())
    .filter(({ name, role, workerOf }) => role === 'store' && workerOf === undefined && !includes(all, name))
    .map(({ name: node, zone, address, join }): ListedNode => {
      const state = join === undefined ? 'not a member' : 'invited';
      return { node, zone, address: address && textOfAddresses([address]), weight: null, state, responds: responds(node) };
    });
  return [...listed, ...others];
}

export function memberListLines(nodes: readonly ListedNode[]): string[] {
  const rows = nodes.map(({ node, zone, address, weight, state, responds }) => [
    node,
    zone,
    address ?? '-',
    String(weight ?? '-'),
    responds ? state : `${state}, ${address === null ? 'never started' : 'not responding'}`,
  ]);
  return tableOf([['node', 'zone', 'address', 'weight', 'state'], ...rows]);
}
