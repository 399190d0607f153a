/**
 * Which moments of a backup are older than needed. The last one from before the given time is kept, so that every second since then can be
 * restored. It becomes the oldest, and takes over the files that earlier moments had listed: chains of log files go on from moment to moment.
 */
import type { ChainPart, RestorePoint } from './restore-point.js';

export interface Pruning {
  /** Of the moment that becomes the oldest, >= 1. */
  readonly index: number;
  /** Replaces it. */
  readonly oldest: RestorePoint;
}

/** Null if there is nothing to remove. @param moments oldest first   @param sinceMs ms since 1970 */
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

/** The folders that `removed` moments used and `kept` ones do not. */
export function unusedFolders(removed: readonly RestorePoint[], kept: readonly RestorePoint[]): string[] {
  const used = foldersOf(kept);
  return [...foldersOf(removed)].filter((folder) => !used.has(folder));
}

/** The unused folders that no later run can continue, because their node has begun a newer chain. @param removed and `kept`: oldest first */
export function replacedFolders(removed: readonly RestorePoint[], kept: readonly RestorePoint[]): string[] {
  const latest = new Map([...removed, ...kept].flatMap(({ nodes }) => nodes.map(({ node, folder }) => [node, folder] as const)));
  const continuable = new Set(latest.values());
  return unusedFolders(removed, kept).filter((folder) => !continuable.has(folder));
}

/** Whether a moment has a part of every chain that began before it and goes on after it. A node that was down may have missed it. */
function hasAllContinued(points: readonly RestorePoint[], index: number): boolean {
  const [own, later] = [foldersOf([points[index]!]), foldersOf(points.slice(index + 1))];
  return [...foldersOf(points.slice(0, index))].every((folder) => own.has(folder) || !later.has(folder));
}

export const foldersOf = (points: readonly RestorePoint[]): Set<string> =>
  new Set(points.flatMap(({ nodes }) => nodes.map(({ folder }) => folder)));
