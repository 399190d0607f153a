/**
 * Counts how often each mechanism ran, from all counters in the nodes' statistics. So a new mechanism that has a counter is covered
 * automatically, and reported if it never runs.
 */

/** Statistics that are states or sizes rather than counts of work. */
const NO_COUNT =
  /(Bytes|Ms|Lsn|lsn|Count|waiting.*|state|isReady|Share|depth|^damagedRows|pendingBatches|membership\.epoch|generation|toldPeers|witness\.batches)$/;
/** Shares per peer, which are part of a total that is counted, and times. */
const PER_PEER = new Set(['targets', 'agreedAgoMs', 'peers', 'members', 'slotsLeft', 'change', 'possibleLoss']);

/** Adds the counts in `stats` to `into`. Nested ones get a path as their name: `hints: { replayed: 2 }` counts as "hints.replayed". */
export function collectCounts(stats: object, into: Record<string, number>, prefix = ''): void {
  for (const [name, value] of Object.entries(stats)) {
    if (PER_PEER.has(name)) continue;
    if (typeof value === 'number' && !NO_COUNT.test(`${prefix}${name}`))
      into[`${prefix}${name}`] = (into[`${prefix}${name}`] ?? 0) + value;
    else if (typeof value === 'object' && value !== null && !Array.isArray(value))
      collectCounts(value as object, into, `${prefix}${name}.`);
  }
}
