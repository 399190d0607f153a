/**
 * Which moments of a backup are older than needed. The last one from before the given time is kept, so that every second since then can be
 * restored. It becomes the oldest, and takes over the files that earlier moments had listed: chains of log files go on from moment to moment.
 */
import type { ChainPart, Moment } from './restore-point.js';

export interface Pruning {
  /** Of the moment that becomes the oldest, >= 1. */
  readonly index: number;
  /** Replaces it. */
  readonly oldest: Moment;
}

/** Null if there is nothing to remove. @param moments oldest first   @param sinceMs ms since 1970 */
export function planPruning(moments: readonly Moment[], sinceMs: number): Pruning | null {
  const firstNeeded = moments.findIndex(({ mark }) => mark.sentAtMs > sinceMs);
  let index = (firstNeeded < 0 ? moments.length : firstNeeded) - 1;
  while (index > 0 && !hasAllContinued(moments, index)) index--;
  if (index <= 0) return null;
  const moment = moments[index]!;
  const earlier = moments.slice(0, index).flatMap(({ nodes }) => nodes);
  const wholeChain = (part: ChainPart): ChainPart => ({
    ...part,
    files: [...earlier.filter(({ folder }) => folder === part.folder), part].flatMap(({ files }) => files),
  });
  return { index, oldest: { ...moment, isOldest: true, nodes: moment.nodes.map(wholeChain) } };
}

/** The folders that `removed` moments used and `kept` ones do not. */
export function unusedFolders(removed: readonly Moment[], kept: readonly Moment[]): string[] {
  const used = foldersOf(kept);
  return [...foldersOf(removed)].filter((folder) => !used.has(folder));
}

/** The unused folders that no later run can continue, because their node has begun a newer chain. @param removed and `kept`: oldest first */
export function replacedFolders(removed: readonly Moment[], kept: readonly Moment[]): string[] {
  const latest = new Map([...removed, ...kept].flatMap(({ nodes }) => nodes.map(({ node, folder }) => [node, folder] as const)));
  const continuable = new Set(latest.values());
  return unusedFolders(removed, kept).filter((folder) => !continuable.has(folder));
}

/** Whether a moment has a part of every chain that began before it and goes on after it. A node that was down may have missed it. */
function hasAllContinued(moments: readonly Moment[], index: number): boolean {
  const [own, later] = [foldersOf([moments[index]!]), foldersOf(moments.slice(index + 1))];
  return [...foldersOf(moments.slice(0, index))].every((folder) => own.has(folder) || !later.has(folder));
}

export const foldersOf = (moments: readonly Moment[]): Set<string> =>
  new Set(moments.flatMap(({ nodes }) => nodes.map(({ folder }) => folder)));
