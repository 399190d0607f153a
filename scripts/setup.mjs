/**
 * Prepares a machine that has only npm and Node 20 or newer: installs the packages of package-lock.json, among them the pinned Node that
 * runs everything else. Uses no packages itself, because it runs before they are installed.
 *
 * Node 26 is pinned although it needs libatomic, which slim images lack: with Node 24 an HTTP request costs about a fifth more CPU.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { alone } from './alone.mjs';
import { networkFailureIn, requireSupportedNode, requireSystemLibrary, SetupRefused } from './refusal.mjs';
import { runNpm } from './run-npm.mjs';

export { orRefuse, requireSupportedNode, requireSystemLibrary, SetupRefused } from './refusal.mjs';

export const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const binaries = path.join(root, 'node_modules', '.bin');
export const setUpLock = path.join(root, '.triptych-setup');

/** The pinned Node, and an environment in which `node` means it too. */
export const pinnedNode = path.join(binaries, 'node');
export const environment = {
  ...process.env,
  PATH: `${binaries}${path.delimiter}${process.env.PATH ?? ''}`,
  // Compiled code is shared by all processes, which saves about a third of the CPU of a start.
  NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? path.join(root, 'node_modules', '.cache', 'compiled'),
};

/** Whether every package is installed in its version; optional ones may be missing. @param installed npm's own record, or null */
export function isInstalled(lock, installed) {
  if (installed === null) return false;
  return Object.entries(lock.packages).every(([place, locked]) => {
    const found = installed.packages[place];
    return place === '' || (found === undefined ? locked.optional === true : found.version === locked.version);
  });
}

/** @throws SetupRefused if the pinned Node is missing or has another version than package.json says */
export function requirePinnedNode(foundVersion, pinnedVersion) {
  if (foundVersion === `v${pinnedVersion}`) return;
  const found = foundVersion === null ? 'is missing' : `is ${foundVersion}`;
  throw new SetupRefused(
    `Node ${pinnedVersion} is pinned in package.json, but node_modules/.bin/node ${found}: the install script of the ` +
      'package "node" did not run. Allow install scripts (npm config get ignore-scripts), delete node_modules, and try again.',
  );
}

async function install() {
  const { code, said } = await runNpm(['ci', '--include=dev', '--no-audit', '--no-fund', '--loglevel=error'], { cwd: root });
  if (code === 0) return;
  requireSystemLibrary(said);
  const failure = networkFailureIn(said);
  throw new SetupRefused(
    failure
      ? `The packages could not be fetched: npm cannot reach its registry (${failure}). Check the network or proxy, and try again.`
      : code === -1
        ? 'npm was not found. It is needed to install the packages.'
        : `npm ci failed (exit code ${code}); see its message above.`,
  );
}

const PROGRESS_EVERY_MS = 30_000;

function readJson(...parts) {
  const file = path.join(root, ...parts);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : null;
}

/** Installs what is missing and checks the pinned Node. Prints nothing if there is nothing to do. */
export async function setUp() {
  requireSupportedNode();
  const isReady = () => isInstalled(readJson('package-lock.json'), readJson('node_modules', '.package-lock.json'));
  if (!isReady()) {
    await alone(setUpLock, async () => {
      if (isReady()) return;
      console.log('Installing packages; this takes about a minute, and only once ...');
      const beganMs = Date.now();
      const progress = setInterval(
        () => console.log(`still installing packages (${Math.round((Date.now() - beganMs) / 1000)} s) ...`),
        PROGRESS_EVERY_MS,
      );
      await install().finally(() => clearInterval(progress));
    });
  }
  const asked = spawnSync(pinnedNode, ['--version'], { encoding: 'utf8' });
  requireSystemLibrary(asked.stderr ?? '');
  requirePinnedNode(asked.status === 0 ? asked.stdout.trim() : null, readJson('package.json').devDependencies.node);
}
