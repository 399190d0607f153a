/** Runs the small bench's `large-node` part. Its restarts and rebuilds take a minute at any size. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { whyNoCounters } from '../../bench/system-counters.js';

const RUN_MAX_MS = 600_000;
const program = path.resolve(import.meta.dirname, '../../dist/apps/bench/run.js');

it.runIf(whyNoCounters() === null)(
  'the benchmark of large nodes has a figure for each of its goals',
  async () => {
    const args = [program, '--small', '--only', 'large-node'];
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: RUN_MAX_MS });
    const goals = stdout.split('\n').filter((line) => line.startsWith('| large node: '));
    expect(goals).toHaveLength(6);
    for (const goal of goals) {
      const value = Number.parseFloat(goal.split(' | ')[2]!);
      expect(value, goal).toBeGreaterThan(0);
    }
  },
  RUN_MAX_MS + 10_000,
);
