/**
 * Measures the time from `npm start` to "ready", with an existing build and an empty data directory. This includes loading the
 * catalog.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { endWithParent } from '../test/support/child-processes.js';
import type { Bench } from './bench.js';
import { type Finding, median, prose } from './report.js';

const READY_WITHIN_MS = 120_000;

export async function startTime({ directory, root, log, size: { starts, ownZones, nodesPerZone } }: Bench): Promise<Finding> {
  const seconds: number[] = [];
  for (let start = 0; start < starts; start++) {
    seconds.push(
      await timedStart(root, [
        '--data',
        mkdtempSync(path.join(directory, 'start-')),
        '--zones',
        String(ownZones),
        '--nodes-per-zone',
        String(nodesPerZone),
      ]),
    );
    log(`npm start, ${start + 1} of ${starts}: ready after ${seconds.at(-1)!.toFixed(1)} s`);
  }
  return {
    name: 'Startup',
    summary: prose`With an existing build, \`npm start\` is ready after ${median(seconds)} s (median of ${seconds.length} runs).`,
    how: [
      'The table shows the time from `npm start` to "ready" with an existing build, including loading the catalog.',
      `The cluster has ${ownZones} zones, each with a gateway and ${nodesPerZone} store nodes, plus the round robin and the console.`,
    ].join('\n'),
    goals: [{ what: 'time from `npm start` to ready', value: median(seconds), atMost: 8, unit: 's' }],
    table: [['run', 's'], ...seconds.map((each, index) => [index + 1, each])],
  };
}

interface Start {
  /** The program that starts the cluster, and its first arguments. */
  readonly command?: readonly [string, ...string[]];
  readonly withinMs?: number;
}

/** Returns the seconds until the cluster was ready. Resolves after all its processes have exited. */
export function timedStart(
  root: string,
  options: readonly string[],
  { command = ['npm', 'start', '--'], withinMs = READY_WITHIN_MS }: Start = {},
): Promise<number> {
  const beganMs = performance.now();
  const [program, ...args] = command;
  const child = spawn(program, [...args, '--port', '0', ...options], { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] });
  endWithParent(child);
  let output = '';
  let readyMs: number | null = null;
  const onOutput = (chunk: Buffer): void => {
    output += chunk.toString();
    if (readyMs !== null || !/^ready$/m.test(output)) return;
    readyMs = performance.now();
    child.kill('SIGTERM');
  };
  child.stdout.on('data', onOutput);
  child.stderr.on('data', onOutput);
  const timer = setTimeout(() => child.kill('SIGTERM'), withinMs);
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', () => {
      clearTimeout(timer);
      if (readyMs === null) reject(new Error(`the cluster was not ready within ${withinMs / 1_000} s:\n${output}`));
      else resolve((readyMs - beganMs) / 1_000);
    });
  });
}
