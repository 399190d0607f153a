/**
 * Decides which restore points have expired. The last restore point before the retention period is kept, so that any time in the
 * period can be restored. It becomes the oldest restore point. Because a chain spans several restore points, the oldest one also
 * takes over the file lists of the expired ones.
 */
import type { ChainPart, RestorePoint } from './restore-point.js';

export interface Pruning {
  /** The index of the restore point that becomes the oldest, at least 1. */
  readonly index: number;
  /** The new content of that restore point. */
  readonly oldest: RestorePoint;
}

/**
 * Returns null if nothing has expired.
 * @param points oldest first
 * @param sinceMs the start of the retention period, in ms since 1970
 */
export function planPruning(points: readonly RestorePoint[], sinceMs: number): Pruning | null {
  const firstNeeded = points.findIndex(({ mark }) => mark.sentAtMs > sinceMs);
  let index = (firstNeeded < 0 ? points.length : firstNeeded) - 1;
  while (index > 0 && !hasAllContinued(points, index)) index--;
  if (index <= 0) return null;
  const point = points[index]!;
  const earlier = points.slice(0, index).flatMap(({ nodes }) => nodes);
  const wholeChain = (part: ChainPart): ChainPart => ({
    ...part,
    files: [...earlier.filter(({ folder }) => folder === part.folder), part].flatMap(({ files }) => files),
  });
  return { index, oldest: { ...point, isOldest: true, nodes: point.nodes.map(wholeChain) } };
}

/** Returns the folders that only the removed restore points use. */
export function unusedFolders(removed: readonly RestorePoint[], kept: readonly RestorePoint[]): string[] {
  const used = foldersOf(kept);
  return [...foldersOf(removed)].filter((folder) => !used.has(folder));
}

/**
 * Returns the unused folders whose node has a newer chain. No later run can continue these folders. Both arguments are sorted
 * oldest first.
 */
export function replacedFolders(removed: readonly RestorePoint[], kept: readonly RestorePoint[]): string[] {
  const latest = new Map([...removed, ...kept].flatMap(({ nodes }) => nodes.map(({ node, folder }) => [node, folder] as const)));
  const continuable = new Set(latest.values());
  return unusedFolders(removed, kept).filter((folder) => !continuable.has(folder));
}

/**
 * Whether the restore point at `index` includes every chain that is used both before and after it. A chain can be missing if its
 * node was down and missed the mark.
 */
function hasAllContinued(points: readonly RestorePoint[], index: number): boolean {
  const [own, later] = [foldersOf([points[index]!]), foldersOf(points.slice(index + 1))];
  return [...foldersOf(points.slice(0, index))].every((folder) => own.has(folder) || !later.has(folder));
}

export const foldersOf = (points: readonly RestorePoint[]): Set<string> =>
  new Set(points.flatMap(({ nodes }) => nodes.map(({ folder }) => folder)));
