/**
 * Decides whether a cluster can be restored to a mark that some nodes missed. W of a row's N replicas acknowledge each write, so
 * if N - W + 1 replicas have the mark, at least one of them logged the write before the mark (row model, F9). With three zones,
 * one zone may be missing.
 */
import type { NodeId } from '@app/contracts';
import type { ReplicaSet } from '../ring/replica-sets.js';

/** Returns the unmarked nodes of the first replica set that has too few marks, or null if every set has enough. */
export function missingFor(sets: readonly Pick<ReplicaSet, 'nodes'>[], marked: ReadonlySet<string>): readonly NodeId[] | null {
  for (const { nodes } of sets) {
    const missing = nodes.filter((node) => !marked.has(node));
    const acknowledging = Math.floor(nodes.length / 2) + 1;
    if (missing.length >= acknowledging) return missing;
  }
  return null;
}
