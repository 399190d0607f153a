/**
 * Runs `npm run sim` on every commit, over a third of the seeds 1,001 to 3,001 that the commit hash chooses. TRIPTYCH_ALL_DRILLS=1 runs
 * all of them. Needs the build.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { COMMIT } from '../support/commit-under-test.js';
import { TURNS } from '../support/rotation.js';

const THIRD = 667;
const runsAll = process.env['TRIPTYCH_ALL_DRILLS'] === '1';
const FIRST = 1_001 + (runsAll ? 0 : THIRD * (COMMIT.number % TURNS));
const COUNT = runsAll ? THIRD * TURNS : THIRD;

it(`npm run sim: ${COUNT} seeds keep their guarantees`, { timeout: 40 * 60_000 }, async () => {
  const run = spawn(
    process.execPath,
    ['--enable-source-maps', 'dist/apps/sim/run.js', '--seeds', String(COUNT), '--from', String(FIRST)],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  let output = '';
  run.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
    process.stdout.write(text);
  });
  const [code] = (await once(run, 'close')) as [number | null];
  expect(output.match(/^seed \d+: .*$/gm) ?? []).toEqual([]);
  expect(output).toContain(`${COUNT} passed, 0 failed`);
  expect(code).toBe(0);
});
