/** Decides from the replicas' listings whether a pass may skip a row, because a quorum read could find no items in it. */
import type { NodeId, RowKey, Voted } from '@app/contracts';
import type { PlacedRing } from './placed-ring.js';

export interface ListedCopy {
  readonly node: NodeId;
  /** A node sets this only for an intact row of which it is a replica. */
  readonly isEmpty?: true | undefined;
}

/**
 * Returns the test for a row that all the listings cover, given the copies that they list.
 *
 * A replica that lacks a row has no items in it either. But it may only have lost the row's index entry, so it counts only if no other
 * replica has listed anything but an empty row.
 */
export function emptyOnQuorum(
  ring: PlacedRing,
  listings: readonly (Voted & { readonly node: NodeId })[],
): (key: RowKey, copies: readonly ListedCopy[]) => boolean {
  const voters = new Set(listings.flatMap(({ node, votedInEpoch }) => (votedInEpoch === ring.reply.epoch ? node : [])));
  const quorum = ring.replicasNeeded('QUORUM');
  const isVotedEmpty = ({ node, isEmpty }: ListedCopy): boolean => isEmpty === true && voters.has(node);
  return (key, copies) => {
    if (copies.filter(isVotedEmpty).length >= quorum) return true;
    const others = copies.filter((copy) => !isVotedEmpty(copy));
    // Most rows have items, and need no hashing.
    if (others.length >= ring.reply.members.length) return false;
    const replicas = ring.replicasOf(key).map(({ node }) => node);
    if (others.some(({ node }) => replicas.includes(node))) return false;
    return replicas.filter((node) => voters.has(node)).length >= quorum;
  };
}
