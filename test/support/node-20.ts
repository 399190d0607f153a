/** The oldest Node that the libraries support, if the machine has it as its own. */
import { spawnSync } from 'node:child_process';
import { lacks } from './capability.js';

export const NODE_20 = '/usr/bin/node';

export function lacksNode20(): boolean {
  const { stdout } = spawnSync(NODE_20, ['--version'], { encoding: 'utf8' });
  return lacks('node20', stdout?.startsWith('v20.') ? null : `${NODE_20} is not Node 20`);
}
