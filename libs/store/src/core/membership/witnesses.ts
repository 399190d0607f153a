/**
 * A node's witnesses are the few peers that record its log position (node/membership/witness.ts). They are derived from the
 * member list alone, so a node that starts on an old or empty disk still knows which peers to ask.
 *
 * - They are taken from each zone in turn, so at least half remain if a zone is lost.
 * - Within a zone, they are ranked by a hash of both node names. A membership change therefore replaces at most one witness, and
 *   every node is a witness for about the same number of peers.
 */
import type { NodeId, RingMember } from '@app/contracts';
import { tokenOf } from '../ring/token.js';

/** In clusters of up to seven nodes, all peers are witnesses. */
export const WITNESSES = 6;

/**
 * Returns the witnesses of `self`.
 * @param members one member for each host, so that a change adds or removes at most one; may include `self`
 * @param count at least 3. Only half of the witnesses have to respond, and a new witness may know nothing yet, so the responses
 *   must include at least one other witness.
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

/** Sorts names in a pseudorandom order that depends on `self` and is stable when names are added or removed. */
function drawn<Name extends string>(self: NodeId, names: readonly Name[]): Name[] {
  const tokens = new Map(names.map((name) => [name, tokenOf(self, name)]));
  return names.toSorted((a, b) => (tokens.get(a)! < tokens.get(b)! ? -1 : 1));
}

/*
 * Why six witnesses are enough to detect an old disk.
 *
 * A node that starts on an existing directory needs responses from half of its witnesses: three of six. Let B be the last batch
 * on an old disk. The node wrote past B, and reported this to its witnesses within a second. A recorded position never decreases.
 *
 * It remains to show that at least five of the six witnesses that the node now queries received such a report, provided that they
 * were reachable. One membership change replaces at most one witness, because the zones take turns and the order within a zone is
 * a hash of two names. There are three cases:
 *
 * 1. The member list on the disk may be older than the last list that the node knew. However, the node reported its first
 *   position after B within a second. At that time, it used either the list on the disk or the list one change later. The report
 *   therefore went to at least five of the six witnesses that are now queried. Witnesses that have since left the cluster do not
 *   respond. In that case, the node cannot vote until it learns the current members.
 * 2. The node may learn of a newer member list before it decides whether its disk is old. It has missed at most one change since
 *   its last run, because a change waits until every member has seen the previous one (M18). Entering an epoch also writes a
 *   batch, which the node reports to the witnesses of that epoch. So at most one of the six is new and has received no report. A
 *   member that returns after being declared gone may have missed more changes, but it fetches all its rows before it can vote
 *   (M27).
 * 3. The disk may date from before the node became a member, and list no members. However, every node queries a new member as
 *   soon as it learns of it, and the response identifies the new member's directory. So every witness knows this directory.
 *
 * Of any three witnesses that respond, at least two therefore received the report. Some simulations use only three witnesses in
 * total. Then two received the report and two must respond, so at least one response is informed. With two witnesses the argument
 * fails, because a new witness could vouch for the disk alone.
 *
 * There are two limitations. First, an old disk goes undetected if both of the following hold:
 *
 * - All witnesses that were reachable during the node's last hours are down.
 * - Three other witnesses respond, and each was either unreachable during those hours or has since lost its own disk.
 *
 * Second, a node with only two live witnesses must wait for a third or for a membership change, even if half of all its peers are
 * up.
 *
 * Lost disks are detected without witnesses: every peer durably records each new directory, and any two majorities of peers
 * intersect (witness.ts). A peer that has lost its own disk learns the directories again, because it queries every peer at
 * startup.
 *
 * Two alternatives were rejected. Reporting to all peers in turn is too slow: with 72 nodes, the position known to half of them
 * would be six seconds old instead of one. A gossip message with the positions of all nodes would grow with the cluster.
 */
