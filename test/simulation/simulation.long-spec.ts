/** Runs `npm run sim` over seeds 1,001 to 3,001, a third of them each day (by-turns.ts). Needs the build, which the suite makes first. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { isTurn } from '../support/by-turns.js';

const THIRD = 667;
const thirds = [0, 1, 2].filter(isTurn);
const FIRST = 1_001 + THIRD * thirds[0]!;
const COUNT = THIRD * thirds.length;

it(`npm run sim: ${COUNT} seeds keep their promises`, { timeout: 40 * 60_000 }, async () => {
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
