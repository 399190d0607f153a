/**
 * Checks in advance that a layout survives the loss of a zone or node, as required. Otherwise, a mistake such as two copies in
 * one zone would only be discovered during an outage.
 */
import type { RingMember } from '@app/contracts';
import { replicasRequired } from '../quorum/consistency-level.js';

/** The loss after which QUORUM must still work for every row. */
export type Survival = 'zone' | 'node' | 'nothing';

export type LayoutVerdict = { readonly ok: true } | { readonly ok: false; readonly reason: string };

export function checkLayout(members: readonly RingMember[], replicationFactor: number, survive: Survival): LayoutVerdict {
  const refused = (reason: string): LayoutVerdict => ({ ok: false, reason });
  if (!Number.isInteger(replicationFactor) || replicationFactor < 1) {
    return refused(`replication factor ${replicationFactor} must be a positive integer`);
  }
  const nodes = new Set(members.map((member) => member.node));
  if (nodes.size < members.length) return refused('a node is listed twice');
  const weightless = members.find(({ weight }) => !(weight > 0 && Number.isFinite(weight)));
  if (weightless !== undefined) return refused(`weight ${weightless.weight} of node ${weightless.node} must be positive`);
  if (members.length < replicationFactor) {
    return refused(
      `replication factor ${replicationFactor} needs at least that many nodes, but there are only ${members.length}`,
    );
  }

  const quorum = replicasRequired('QUORUM', replicationFactor);
  const left = {
    zone: replicationFactor - mostCopiesInAZone(members, replicationFactor),
    node: replicationFactor - 1,
    nothing: replicationFactor,
  };
  if (left[survive] >= quorum) return { ok: true };
  const zoneCount = new Set(members.map((member) => member.zone)).size;
  return refused(
    `losing one ${survive} can leave ${left[survive]} of ${replicationFactor} copies, but a quorum needs ${quorum}` +
      (survive === 'zone' && replicationFactor >= 3
        ? `; use more than ${zoneCount} zone${zoneCount === 1 ? '' : 's'}, or more copies`
        : ''),
  );
}

/**
 * Copies are placed in rounds, and each round puts one copy in every zone that has an unused node. The most copies in one zone
 * therefore equals the number of rounds.
 */
function mostCopiesInAZone(members: readonly RingMember[], replicationFactor: number): number {
  const sizes = new Map<string, number>();
  for (const { zone } of members) sizes.set(zone, (sizes.get(zone) ?? 0) + 1);
  let rounds = 0;
  for (let left = replicationFactor; left > 0; rounds++) {
    left -= [...sizes.values()].filter((size) => size > rounds).length;
  }
  return rounds;
}
