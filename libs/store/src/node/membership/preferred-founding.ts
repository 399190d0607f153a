/**
 * Picks one bootstrap epoch when the nodes of a cluster were bootstrapped with different addresses or `survive` values. This
 * happens when a setting is missing on one machine, or when settings change between starts and only some nodes already have data.
 * Nodes in different epochs reject each other's requests, so they must agree on one. All nodes switch to the epoch with the
 * strictest `survive` value, and the lowest hash breaks a tie.
 *
 * An epoch without features comes first. A node that has lost its disk takes its cluster for a new one, and must not give the latest
 * data format to a cluster that an earlier release has bootstrapped.
 *
 * The candidate epochs have the same members and ring positions, so no row changes replicas. When a node switches, it keeps its
 * vote on the next epoch. Each node therefore has a single vote across all candidates, so the cluster cannot decide two different
 * next epochs (row model, F18).
 */
import type { EpochDigest } from '../../core/membership/epoch-digest.js';
import type { Membership } from '../../core/membership/membership.js';
import type { Survival } from '../../core/ring/check-layout.js';

interface Epoch {
  readonly membership: Membership;
  readonly hash: string;
}

const FOUNDING_EPOCH = 1;
const STRICTNESS: Readonly<Record<Survival, number>> = { nothing: 0, node: 1, zone: 2 };

/** Returns whether a node in epoch `own` must switch to `other`. */
export function isPreferredFounding(other: Epoch, own: Epoch): boolean {
  const [theirs, ours] = [other.membership, own.membership];
  if (!mayPreferFounding(other, { epoch: ours.epoch, hash: own.hash }) || placementOf(theirs) !== placementOf(ours)) return false;
  if ((theirs.features === undefined) !== (ours.features === undefined)) return theirs.features === undefined;
  const stricter = STRICTNESS[theirs.survive] - STRICTNESS[ours.survive];
  return stricter > 0 || (stricter === 0 && other.hash < own.hash);
}

/** Returns whether to send this epoch to the node that sent the digest. That node decides whether to switch. */
export const mayPreferFounding = ({ membership, hash }: Epoch, digest: Pick<EpochDigest, 'epoch' | 'hash'>): boolean =>
  membership.epoch === FOUNDING_EPOCH && digest.epoch === FOUNDING_EPOCH && hash !== digest.hash;

const placementOf = ({ replicationFactor, members }: Membership): string =>
  JSON.stringify([replicationFactor, members.map((member) => ({ ...member, host: '', port: 0 }))]);
