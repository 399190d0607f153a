/**
 * Chooses the bugs that a run of the long suite plants: those in changed files, and a third of the others, so that three days in a
 * row plant them all. Planting every bug each time would take minutes, and most results cannot have changed since yesterday.
 */
import { execFileSync } from 'node:child_process';
import type { Mutant } from './mutant.js';

/** How many commits count as recent where git does not know which commit was checked out before. */
const RECENT_COMMITS = 30;
const DAY_MS = 24 * 3_600_000;

export interface Changes {
  /** The commit that files are compared with. */
  readonly since: string;
  readonly files: readonly string[];
}

export interface Selection {
  readonly mutants: readonly Mutant[];
  /** For the output: how many of how many, and why these. */
  readonly summary: string;
}

/**
 * A bug counts as changed with its source file or with the test that must find it.
 * @param changes null if unknown: then all are planted   @param dayOfYear 1 to 366; decides which third of the others is planted
 */
export function selectMutants(all: readonly Mutant[], changes: Changes | null, dayOfYear: number): Selection {
  if (changes === null) return { mutants: all, summary: `planting all ${all.length} bugs: git does not say which files changed` };
  const isChanged = ({ file, foundBy }: Mutant): boolean => changes.files.includes(file) || changes.files.includes(foundBy);
  const mutants = all.filter((mutant, index) => isChanged(mutant) || index % 3 === dayOfYear % 3);
  const changedCount = all.filter(isChanged).length;
  const others = `${mutants.length - changedCount} of the others, a third by the day of the year (${dayOfYear})`;
  return {
    mutants,
    summary: `planting ${mutants.length} of ${all.length} bugs: ${changedCount} in files changed since ${changes.since}, and ${others}`,
  };
}

export const dayOfYear = (now: Date): number => Math.floor((now.getTime() - Date.UTC(now.getUTCFullYear(), 0, 1)) / DAY_MS) + 1;

/**
 * Files that differ from the merge base with the commit that was checked out before this one. A fresh clone knows no such commit,
 * and takes the one 30 commits back. Null without git, or if the clone is too shallow.
 */
export function recentChanges(): Changes | null {
  const git = (...command: string[]): string | null => {
    try {
      return execFileSync('git', command, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
    } catch {
      return null;
    }
  };
  const head = git('rev-parse', 'HEAD');
  const mergeBase = git('merge-base', 'HEAD', 'HEAD@{1}');
  const base = mergeBase !== null && mergeBase !== head ? mergeBase : git('rev-parse', '--verify', `HEAD~${RECENT_COMMITS}`);
  const files = base === null ? null : git('diff', '--name-only', base);
  return base === null || files === null ? null : { since: base.slice(0, 7), files: files.split('\n') };
}
