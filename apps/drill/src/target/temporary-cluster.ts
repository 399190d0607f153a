/** Runs `triptych start` on free ports in a temporary directory. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { CommandError } from '@app/terminal';
import type { DrillOptions } from '../drill-options.js';
import type { DrillPorts } from '../drill-ports.js';

/**
 * @returns the data directory, and a function that stops the cluster and removes the directory
 * @throws CommandError, after cleaning up, if the cluster does not start
 */
export async function startTemporaryCluster(
  { regions = 1, zones, nodesPerZone, engine, gateway }: DrillOptions,
  { build, environment, output, undoList }: DrillPorts,
  hasCache: boolean,
): Promise<{ readonly directory: string; readonly end: () => Promise<void> }> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-drill-'));
  const flags =
    `--regions ${regions} --zones ${zones} --nodes-per-zone ${nodesPerZone} --engine ${engine} --port 0 --fresh --faults`.split(
      ' ',
    );
  if (hasCache) flags.push('--cache');
  if (gateway !== undefined) flags.push('--gateway', gateway);
  const child = spawn(process.execPath, [path.join(build, 'apps/cli/main.js'), 'start', ...flags, '--data', directory], {
    // Ctrl-C must reach only the drill, which undoes its faults before it stops the cluster.
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...environment, TRIPTYCH_LOG_LEVEL: 'warn' },
  });
  undoList.add({ kind: 'end', pid: child.pid!, directory });
  const exited = new Promise<false>((resolve) => child.once('exit', () => resolve(false)));
  const end = async (): Promise<void> => {
    child.kill('SIGTERM');
    await exited;
    rmSync(directory, { recursive: true, force: true });
  };
  const lines: string[] = [];
  const ready = new Promise<true>((resolve) => {
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => {
        lines.push(line);
        if (/^(loaded|warning|fetching)/i.test(line)) output.print(`  ${line}`);
        if (line === 'ready') resolve(true);
      });
    }
  });
  if (await Promise.race([ready, exited])) return { directory, end };
  await end();
  throw new CommandError(`the cluster did not start:\n${lines.slice(-5).join('\n')}`);
}
