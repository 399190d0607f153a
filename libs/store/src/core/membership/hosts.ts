/**
 * A host that uses several cores runs one member on each. Its first member has the host's name, and the others are its further
 * **workers**. All of them hold rows like any other member, and share the host's weight equally.
 *
 * The workers of a host fail together, so everything that counts independent nodes counts hosts: votes on an epoch, and the peers
 * that vouch for a disk. Otherwise, the loss of one large host could take the majority with it.
 */
import type { NodeId, RingMember } from '@app/contracts';

export type Worker = Pick<RingMember, 'node' | 'host' | 'port'>;

/** Returns the name of the member's host. */
export const hostOf = ({ node, workerOf }: RingMember): NodeId => workerOf ?? node;

/** Returns the first member of each host, with the weight of the whole host. */
export function hostsIn(members: readonly RingMember[]): RingMember[] {
  return members.flatMap((member) => {
    if (member.workerOf !== undefined) return [];
    const count = 1 + workersIn(members, member.node).length;
    // Rounding undoes the error of the division in `withWorkers`.
    return count === 1 ? member : { ...member, weight: Number((member.weight * count).toPrecision(12)) };
  });
}

/** Returns the members of a host other than its first. */
export const workersIn = (members: readonly RingMember[], host: string): RingMember[] =>
  members.filter(({ workerOf }) => workerOf === host);

/** Returns the members of a host. A new worker takes the ring position of a former one, so that few rows move. */
export function withWorkers(host: RingMember, workers: readonly Worker[], former: readonly RingMember[]): RingMember[] {
  const { zone, region } = host;
  const weight = host.weight / (1 + workers.length);
  const vacant = former.filter((member) => !workers.some(({ node }) => node === member.node));
  const memberOf = ({ node, host: address, port }: Worker): RingMember => {
    const held = former.find((member) => member.node === node && member.workerOf === host.node);
    if (held !== undefined) return { ...held, weight };
    const replaced = vacant.shift();
    const place = replaced && { place: replaced.place ?? replaced.node };
    return { node, zone, region, host: address, port, weight, workerOf: host.node, ...place };
  };
  return [{ ...host, weight }, ...workers.map(memberOf)];
}
