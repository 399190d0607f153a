/**
 * Decides whether a cluster can be restored to a mark (mark.ts) that some nodes missed. Each write is acknowledged by W of its
 * row's N replicas. If N - W + 1 replicas have the mark, the two groups overlap, so at least one replica logged the write before
 * the mark (row model, F9). With three zones, one zone may miss the mark.
 */
import type { NodeId } from '@app/contracts';
import type { ReplicaSet } from '../ring/replica-sets.js';

/**
 * Finds the first replica set in which too few nodes have the mark, and returns the nodes that lack it. Returns null if there is
 * no such set.
 */
export function missingFor(sets: readonly Pick<ReplicaSet, 'nodes'>[], marked: ReadonlySet<string>): readonly NodeId[] | null {
  for (const { nodes } of sets) {
    const missing = nodes.filter((node) => !marked.has(node));
    const acknowledging = Math.floor(nodes.length / 2) + 1;
    if (missing.length >= acknowledging) return missing;
  }
  return null;
}
