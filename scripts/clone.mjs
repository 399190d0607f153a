/** What `triptych` does in a clone before it runs a command. This file is not part of the package. */
import { existsSync } from 'node:fs';
import { builtGroups } from './build-stamp.mjs';
import { ensureBuilt } from './build.mjs';
import { cacheDirectory } from './pinned-node.mjs';
import { environment, pinnedNode } from './setup.mjs';

/** Commands that operate a running cluster. They reuse the existing build, so they start at once and change no packages. */
const OPERATING = [
  'status',
  'ok-to-stop',
  'console',
  'process',
  'token',
  'members',
  'settings',
  'tls',
  'backup',
  'restore',
  'export',
];

/** @param {string[]} args the command line  @throws SetupError */
export async function prepareClone(args) {
  const [command, ...words] = args.map((arg) => arg.split('=')[0]);
  const isRollback = command === 'upgrade' && words.includes('--rollback');
  const needsTools =
    command === 'drill' ||
    words.includes('--dns') ||
    [...args, process.env.TRIPTYCH_RESTORE ?? ''].some((arg) => /s3:\/\//i.test(arg));
  const groups = ['cluster', ...(needsTools ? ['tools'] : [])];
  const isUsable = existsSync(pinnedNode) && groups.every((group) => builtGroups().includes(group));
  if (!isUsable || !(OPERATING.includes(command) || isRollback)) await ensureBuilt(groups);
  const cache = environment.TRIPTYCH_CACHE && { TRIPTYCH_CACHE: cacheDirectory(environment) };
  return { node: pinnedNode, environment: { ...environment, ...cache } };
}
