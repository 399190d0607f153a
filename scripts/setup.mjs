/**
 * Prepares a clone on a machine that needs only npm and Node 20 or newer. It installs the packages of package-lock.json, and
 * fetches the pinned Node that runs everything else. This file imports no packages, because it runs before they are installed.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { cacheDirectory, fetchPinnedNode, NODE_VERSION } from './pinned-node.mjs';
import { runNpm } from './run-npm.mjs';
import { networkFailureIn, requireSupportedNode, SetupError } from './setup-error.mjs';
import { withLock } from './with-lock.mjs';

export const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const binaries = path.join(root, 'node_modules', '.bin');
export const setUpLock = path.join(root, '.triptych-setup');

/** A link to the pinned Node, so that npm scripts and `npx vitest` use it too. */
export const pinnedNode = path.join(binaries, 'node');
export const environment = {
  ...process.env,
  PATH: `${binaries}${path.delimiter}${process.env.PATH ?? ''}`,
  // Sharing compiled code between processes saves about a third of the startup CPU time.
  NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? path.join(root, 'node_modules', '.cache', 'compiled'),
};

const PROGRESS_INTERVAL_MS = 30_000;

/** Whether every package is installed in its locked version; optional ones may be missing. @param installed npm's record, or null */
export function isInstalled(lock, installed) {
  if (installed === null) return false;
  return Object.entries(lock.packages).every(([place, locked]) => {
    const found = installed.packages[place];
    return place === '' || (found === undefined ? locked.optional === true : found.version === locked.version);
  });
}

/** Installs the packages of the lock file in `folder`. @throws SetupError */
export async function install(folder) {
  console.error('Installing packages (first run only) ...');
  const startedMs = Date.now();
  const report = () => console.error(`still installing packages (${Math.round((Date.now() - startedMs) / 1000)} s) ...`);
  const timer = setInterval(report, PROGRESS_INTERVAL_MS);
  // With --prefer-offline, a stale list of versions in npm's cache would fail every attempt, because the lock has no URLs.
  const args = ['ci', '--include=dev', '--no-audit', '--no-fund', '--loglevel=error'];
  const { code, stderr } = await runNpm(args, { cwd: folder }).finally(() => clearInterval(timer));
  if (code === 0) return;
  if (code === -1) throw new SetupError('npm was not found. It is needed to install the packages.');
  const failure = networkFailureIn(stderr);
  throw new SetupError(
    failure
      ? `The packages could not be fetched: npm cannot reach its registry (${failure}). Check the network or proxy, and try again.`
      : `npm ci failed with exit code ${code}; see its output above.`,
  );
}

const fetchNode = () => fetchPinnedNode(cacheDirectory(process.env));

/** Fetches the pinned Node if it is not in the cache, and links it into node_modules/.bin. */
export async function linkPinnedNode() {
  const stamp = path.join(binaries, `.node-${NODE_VERSION}`);
  if ([pinnedNode, stamp].every(existsSync)) return;
  const node = await fetchNode();
  for (const link of [pinnedNode, stamp]) {
    mkdirSync(path.dirname(link), { recursive: true });
    // Replaced atomically, because another command may be about to run the link.
    symlinkSync(node, `${link}.${process.pid}`);
    renameSync(`${link}.${process.pid}`, link);
  }
}

function readJson(...parts) {
  const file = path.join(...parts);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : null;
}

/** Whether the packages of the lock file in `folder` are installed. */
export const hasPackages = (folder) =>
  isInstalled(readJson(folder, 'package-lock.json'), readJson(folder, 'node_modules', '.package-lock.json'));

/** Installs whatever is missing. Prints nothing if there is nothing to do. @throws SetupError */
export async function setUp() {
  requireSupportedNode();
  if (!hasPackages(root)) {
    await withLock(setUpLock, async () => {
      if (hasPackages(root)) return;
      // The two downloads run concurrently. A failure to fetch Node is ignored here, because `linkPinnedNode` retries and reports
      // it.
      const [installation] = await Promise.allSettled([install(root), fetchNode()]);
      if (installation.status === 'rejected') throw installation.reason;
    });
  }
  await linkPinnedNode();
}
