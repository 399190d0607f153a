/**
 * The two quorums behind the replication watermark (G7). A node's round is complete once it has pulled each of its slots from a
 * read quorum of the other region. The watermark is the latest round time that a quorum of every local replica set has reached.
 * During a membership change, both rules apply to the old and to the new ring (row model, F18).
 */
import type { NodeId } from '@app/contracts';
import { replicasRequired } from '../quorum/consistency-level.js';
import { replicaSets } from '../ring/replica-sets.js';
import type { TokenRing } from '../ring/token-ring.js';

/** Tracks how many more sources each slot needs in one round. Each source may be counted once. */
export class SourceQuorums {
  readonly #needs: readonly { readonly ring: TokenRing; readonly left: Uint8Array }[];

  /**
   * @param slots a mask over the ring, with 1 for each slot to pull
   * @param rings the other region's rings, all of one epoch
   * @param required the number of sources that each slot needs in each ring
   */
  constructor(
    private readonly slots: Uint8Array,
    rings: readonly TokenRing[],
    required: number,
  ) {
    this.#needs = rings.map((ring) => ({ ring, left: slots.map((isPulled) => isPulled * required) }));
  }

  /** The number of slots that still need a source. */
  get slotsLeft(): number {
    let count = 0;
    for (let slot = 0; slot < this.slots.length; slot++) if (this.#needs.some(({ left }) => left[slot]! > 0)) count++;
    return count;
  }

  /** Returns a mask of the slots for which the source would still count. */
  slotsFor(source: NodeId): Uint8Array {
    const wanted = new Uint8Array(this.slots.length);
    for (const { ring, left } of this.#needs) {
      const held = ring.slotsOf(source);
      for (let slot = 0; slot < wanted.length; slot++) if (held[slot] === 1 && left[slot]! > 0) wanted[slot] = 1;
    }
    return wanted;
  }

  /** Records that this node has everything that the source held in `slotsFor(source)`. */
  count(source: NodeId): void {
    for (const { ring, left } of this.#needs) {
      const held = ring.slotsOf(source);
      for (let slot = 0; slot < left.length; slot++) if (held[slot] === 1 && left[slot]! > 0) left[slot]!--;
    }
  }
}

/**
 * Returns the watermark in Unix milliseconds, or null if some replica set has no quorum of round times.
 * @param rings this region's rings
 * @param roundAtMs returns the time at which a node's last complete round began, or null if it has none
 */
export function watermarkOf(
  rings: readonly TokenRing[],
  replicationFactor: number,
  roundAtMs: (node: NodeId) => number | null,
): number | null {
  const quorum = replicasRequired('QUORUM', replicationFactor);
  let watermarkMs: number | null = null;
  for (const { nodes } of rings.flatMap((ring) => replicaSets(ring).sets)) {
    const reachedMs = nodes.flatMap((node) => roundAtMs(node) ?? []).sort((a, b) => b - a)[quorum - 1];
    if (reachedMs === undefined) return null;
    watermarkMs = Math.min(watermarkMs ?? Infinity, reachedMs);
  }
  return watermarkMs;
}
