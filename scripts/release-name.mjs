/**
 * Names a build: `0.1.0-32770e2` if it was made from a commit, and `0.1.0-dev-5f1c09a`, after a hash of the sources, if they differ from the
 * commit or there is no git. Builds of different programs get different names.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';

const DIGITS = 7;
const GIT_TIMEOUT_MS = 5_000;

/**
 * @param sources files and folders that the programs are made of, relative to `root`
 * @param hash of their contents
 */
export function releaseName({ root, version, sources, hash }) {
  const commit = commitOf(root, sources);
  return `${version}-${commit ?? `dev-${hash.slice(0, DIGITS)}`}`;
}

/** Null unless `root` is a checkout whose sources are as committed. */
function commitOf(root, sources) {
  // A copy without a .git of its own may lie in the checkout of another project.
  if (!existsSync(path.join(root, '.git'))) return null;
  const changed = git(root, '--no-optional-locks', 'status', '--porcelain', '--untracked-files=normal', '--', ...sources);
  return changed === '' ? git(root, 'rev-parse', `--short=${DIGITS}`, 'HEAD') : null;
}

/** Null if git is missing or fails. */
function git(root, ...words) {
  // In a hook, GIT_DIR and others name the repository that the hook runs for.
  const environment = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_')));
  const { status, stdout } = spawnSync('git', words, {
    cwd: root,
    env: environment,
    encoding: 'utf8',
    timeout: GIT_TIMEOUT_MS,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  return status === 0 ? stdout.trim() : null;
}
