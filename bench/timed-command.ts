import { spawn } from 'node:child_process';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { ended, endWithParent } from '../test/support/child-processes.js';
import type { TriptychServer } from './targets.js';

/** Runs a `triptych` command against a cluster in a separate process, and returns its duration in seconds. */
export async function timedCommand(programs: string, { cluster }: TriptychServer, words: readonly string[]): Promise<number> {
  const beganMs = performance.now();
  const child = spawn(process.execPath, [path.join(programs, 'cli', 'main.js'), ...words, '--data', cluster.dataDirectory], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  endWithParent(child);
  const [output] = await Promise.all([text(child.stdout), ended(child, () => {})]);
  if (child.exitCode !== 0) throw new Error(`triptych ${words[0]} exited with ${child.exitCode ?? child.signalCode}:\n${output}`);
  return (performance.now() - beganMs) / 1_000;
}
