#!/usr/bin/env node
/**
 * The `triptych` executable, in a clone and in an installed package. It runs apps/cli on the pinned Node. In a clone, it first
 * installs packages and builds. It must itself run on Node 20, without any packages.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { cacheDirectory, fetchPinnedNode } from './pinned-node.mjs';
import { runProgram } from './run-program.mjs';
import { reportSetupErrors, requireSupportedNode } from './setup-error.mjs';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const isClone = existsSync(path.join(root, 'scripts/clone.mjs'));
const args = process.argv.slice(2);

/** Production processes bypass apps/cli, which would use memory for as long as they run. */
const PROCESSES = { store: 'favorites-service/main', gateway: 'gateway/main', serve: 'server/main' };

/** Returns the Node to run with, and its environment. */
async function prepare() {
  if (isClone) return (await import('./clone.mjs')).prepareClone(args);
  const cache = cacheDirectory(process.env);
  // Sharing compiled code between processes saves about a third of the startup CPU time.
  const NODE_COMPILE_CACHE = process.env.NODE_COMPILE_CACHE ?? path.join(cache, 'compiled');
  return { node: await fetchPinnedNode(cache), environment: { ...process.env, TRIPTYCH_CACHE: cache, NODE_COMPILE_CACHE } };
}

await reportSetupErrors(async () => {
  requireSupportedNode();
  // Printing the version or the help must not wait for Node to download.
  const only = args.length <= 1 ? (args[0] ?? 'help') : null;
  const read = (file) => readFileSync(path.join(root, file), 'utf8');
  if (['--version', '-v'].includes(only)) return console.log(JSON.parse(read('package.json')).version);
  if (['--help', '-h', 'help'].includes(only) && !isClone) return console.log(read('dist/apps/cli/help.txt').trimEnd());

  const { node, environment } = await prepare();
  const isServer = args[0] === 'serve' && !args.includes('--help') && !args.includes('-h');
  const isProcess = isServer || Object.hasOwn(PROCESSES, only);
  const program = path.join(root, 'dist/apps', `${isProcess ? PROCESSES[args[0]] : 'cli/main'}.js`);
  runProgram(node, [program, ...args.slice(isProcess ? 1 : 0)], environment, isProcess || args[0] === 'drill');
});
