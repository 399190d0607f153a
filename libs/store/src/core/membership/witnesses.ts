/**
 * The witnesses of a node are the few peers that record how far its log has come (node/membership/witness.ts). They follow from the
 * member list alone, so a node that starts on an old or empty disk still knows whom to ask:
 *
 * - They come from each zone in turn, so half of them remain if a zone is lost.
 * - Within a zone they are chosen by a hash of both names. So a membership change replaces at most one witness, and every node is a
 *   witness for about equally many others.
 */
import type { NodeId, RingMember } from '@app/contracts';
import { tokenOf } from '../ring/token.js';

/** In clusters of up to seven nodes, all peers are witnesses. */
export const WITNESSES = 6;

/**
 * @param members each once; may include `self`
 * @param count at least 3: after a membership change one witness may know nothing yet, and the half that answers must include another
 */
export function witnessesOf(self: NodeId, members: readonly RingMember[], count = WITNESSES): NodeId[] {
  const peers = Map.groupBy(
    members.filter(({ node }) => node !== self),
    ({ zone }) => zone,
  );
  const zones = drawn(self, [...peers.keys()]).map((zone) =>
    drawn(
      self,
      peers.get(zone)!.map(({ node }) => node),
    ),
  );
  const rounds = Array.from({ length: Math.max(0, ...zones.map(({ length }) => length)) }, (_, round) =>
    zones.flatMap((zone) => zone.slice(round, round + 1)),
  );
  return rounds.flat().slice(0, count);
}

/** Sorts names in an order that differs per node and stays stable when names are added or removed. */
function drawn<Name extends string>(self: NodeId, names: readonly Name[]): Name[] {
  const tokens = new Map(names.map((name) => [name, tokenOf(self, name)]));
  return names.toSorted((a, b) => (tokens.get(a)! < tokens.get(b)! ? -1 : 1));
}

/*
 * Why six witnesses are enough to detect an old disk.
 *
 * A node that starts on an existing directory needs answers from half of its witnesses: three of six. Let B be the last batch on an old
 * disk. The node wrote more after B and told its witnesses within a second, and what a peer has recorded never goes back. It remains to
 * show that at least five of the six that are asked were told, as far as they could be reached. One membership change replaces one witness
 * at most, because zones take turns and the order within a zone is a hash of two names.
 *
 * 1. The disk may hold an older list of members than the node last had. But the first position after B was told within a second, so to the
 *    witnesses by the list on the disk, or by the list one change later. Five of the six asked are among those. Witnesses that have left
 *    since do not answer, and then the node has no vote until it learns the present members.
 * 2. The node may learn of newer members before it has decided. It missed one change at most since its last run, since the next one waits
 *    until every member has seen the last (M18). Entering an epoch is itself a batch, told to the witnesses of that epoch. So one of the
 *    six may be new and know nothing. A member that was declared gone and returns may have missed more changes, but it fetches all its
 *    rows before it has a vote (M27).
 * 3. The disk may be from before the node was a member, and name no members. But every node that hears of a new member asks it, and is told
 *    of its directory in return. So all of them know this one.
 *
 * So of three witnesses that answer, at least two were told. With three witnesses, as in some simulations, two were told and two must
 * answer. With two witnesses the argument fails: a new one could vouch for the disk alone.
 *
 * What is given up: an old disk passes while all witnesses are away that could be reached in the node's last hours, if three answer that
 * could not, or that have lost their own disks since. And a node with only two witnesses up must wait for a third, or for a change of the
 * members, even if half of all peers are there.
 *
 * Lost disks are detected without witnesses: every peer has each new directory on disk, and two majorities of all peers meet (witness.ts).
 * A peer that lost its own disk is told again, because it asks every peer when it starts.
 *
 * Refused: telling all peers in turn. With 72 nodes, the position that half of them know would be six seconds old, not one. Also refused:
 * the positions of all nodes in one gossip message, which would grow with the cluster.
 */
