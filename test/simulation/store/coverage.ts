/**
 * Collects every counter in the nodes' statistics to show how often each mechanism ran. A new mechanism with a counter is
 * included automatically, and is reported if it never runs.
 */

/** Statistics that are states or sizes rather than counts of work. */
const NO_COUNT =
  /(Bytes|PerSecond|Ms|Lsn|lsn|Count|waiting.*|state|isReady|Corrected|Share|depth|^damagedRows|pendingBatches|membership\.epoch|generation|toldPeers|witness\.batches)$/;
/** Timestamps, and per-peer breakdowns of totals that are already counted. */
const PER_PEER = new Set(['targets', 'agreedAgoMs', 'peers', 'members', 'slotsLeft', 'change', 'possibleLoss']);

/** Adds the counters in `stats` to `into`. Nested counters are named by path, such as `hints.replayed`. */
export function collectCounts(stats: object, into: Record<string, number>, prefix = ''): void {
  for (const [name, value] of Object.entries(stats)) {
    if (PER_PEER.has(name)) continue;
    if (typeof value === 'number' && !NO_COUNT.test(`${prefix}${name}`))
      into[`${prefix}${name}`] = (into[`${prefix}${name}`] ?? 0) + value;
    else if (typeof value === 'object' && value !== null && !Array.isArray(value))
      collectCounts(value as object, into, `${prefix}${name}.`);
  }
}
