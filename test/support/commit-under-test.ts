/** Numbers that differ between commits. They come from the repository, so a test run never depends on the clock. */
import { spawnSync } from 'node:child_process';

/** Returns the output of a git command, or '0' outside a repository. */
const git = (...args: string[]): string =>
  spawnSync('git', args, { cwd: import.meta.dirname, encoding: 'utf8' }).stdout?.trim() || '0';

export const COMMIT = {
  /** A random seed from 0 to 999,999, derived from the commit hash. */
  seed: Number.parseInt(git('log', '-1', '--format=%H').slice(0, 8), 16) % 1_000_000,
  /** The number of first-parent commits. It increases by one with each commit or merge. */
  count: Number(git('rev-list', '--count', '--first-parent', 'HEAD')),
} as const;
