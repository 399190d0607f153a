/**
 * Names a build. A build of a commit is named like `0.2.0-32770e2`. If the sources differ from the commit, or git is not
 * available, the name contains a hash of the sources instead: `0.2.0-dev-5f1c09a`. Different sources therefore get different
 * names.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';

const DIGITS = 7;
const GIT_TIMEOUT_MS = 5_000;

/**
 * @param sources the files and folders that the programs are built from, relative to `root`
 * @param hash the hash of their contents
 */
export function releaseName({ root, version, sources, hash }) {
  const commit = commitOf(root, sources);
  return `${version}-${commit ?? `dev-${hash.slice(0, DIGITS)}`}`;
}

/** Returns null unless `root` is a checkout with no uncommitted changes to the sources. */
function commitOf(root, sources) {
  // A copy without its own .git may be inside the checkout of another project.
  if (!existsSync(path.join(root, '.git'))) return null;
  const changed = git(root, '--no-optional-locks', 'status', '--porcelain', '--untracked-files=normal', '--', ...sources);
  return changed === '' ? git(root, 'rev-parse', `--short=${DIGITS}`, 'HEAD') : null;
}

/** Null if git is missing or fails. */
function git(root, ...args) {
  // In a git hook, GIT_DIR and similar variables point to the hook's repository.
  const environment = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_')));
  const { status, stdout } = spawnSync('git', args, {
    cwd: root,
    env: environment,
    encoding: 'utf8',
    timeout: GIT_TIMEOUT_MS,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  return status === 0 ? stdout.trim() : null;
}
