/** Runs `npm run sim` over more seeds than first-seeds.long-spec.ts does. CI runs a fifth of each series. Needs the build. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { seedsOf } from '../../support/rotation.js';

const SERIES = [
  // test/simulation/mutants plants bugs in the first seeds, and relies on their passing without one.
  { from: 61, count: 60, flags: [] },
  { from: 21, count: 20, flags: ['--many-adds'] },
  { from: 13, count: 28, flags: ['--batches'] },
  { from: 41, count: 6, flags: ['--backups', '--batches'] },
  { from: 5, count: 16, flags: ['--erasures'] },
  { from: 3, count: 28, flags: ['--regions'] },
  { from: 1, count: 40, flags: ['--abandoned'] },
  { from: 1, count: 8, flags: ['--abandoned', '--regions'] },
  { from: 1, count: 10, flags: ['--positions'] },
  { from: 1, count: 30, flags: ['--fields'] },
  { from: 1, count: 3, flags: ['--fields', '--batches'] },
  // A concurrent update carries a cleared field (F35).
  { from: 9_933_079, count: 1, flags: ['--fields', '--batches'] },
  { from: 1, count: 4, flags: ['--fields', '--regions'] },
  { from: 1, count: 12, flags: ['--retries'] },
  { from: 1, count: 6, flags: ['--retries', '--regions'] },
  { from: 1, count: 10, flags: ['--limits'] },
  { from: 1, count: 2, flags: ['--limits', '--regions'] },
  // A canary cannot read the record of limits (F41).
  { from: 20_271_709, count: 1, flags: [] },
  // An add between a read and its confirmation is not counted (F36).
  { from: 20_291_209, count: 1, flags: [] },
  // A fast coordinator dates a write while a canary has lifted the limits (F39).
  { from: 20_344_859, count: 1, flags: [] },
  { from: 1, count: 3, flags: ['--followers'] },
  // A holder dies before its first save (F46).
  { from: 20_330_021, count: 1, flags: ['--followers'] },
  { from: 1, count: 20, flags: ['--conditions'] },
  { from: 1, count: 4, flags: ['--conditions', '--abandoned'] },
  { from: 1, count: 10, flags: ['--owners'] },
  { from: 1, count: 10, flags: ['--aged'] },
  { from: 1, count: 2, flags: ['--aged', '--regions'] },
  { from: 1_001, count: 60, flags: [] },
  // These shrink the sizes of pages and caches.
  { from: 10_010, count: 10, flags: [] },
  // The throttled hints alone take over three minutes.
  { from: 20_343_679, count: 1, flags: [] },
];

it.each(SERIES.map((series) => ({ ...series, ...seedsOf(series) })))(
  '$count seeds from $from keep their guarantees, with the flags $flags',
  { timeout: 40 * 60_000 },
  async ({ from, count, flags }) => {
    const args = ['dist/apps/sim/run.js', '--seeds', String(count), '--from', String(from), ...flags];
    const run = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    let output = '';
    run.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      process.stdout.write(text);
    });
    const [code] = (await once(run, 'close')) as [number | null];
    // The summary of a run shows only the first line of a failure, so that line names the violations.
    const failures = output.match(/^seed \d+: .*\n.*$/gm) ?? [];
    expect(failures, failures.join('; ').replaceAll(/\s+/g, ' ')).toEqual([]);
    expect(output).toContain(`${count} passed, 0 failed`);
    expect(code).toBe(0);
  },
);
