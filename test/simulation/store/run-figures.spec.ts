import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { recordRun } from './run-figures.js';

it('a recorded run replaces the previous one, and has no date or commit', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-run-figures-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const page = path.join(directory, 'testing.md');
  const around = (run: string): string =>
    `Before.\n<!-- latest run: written by npm run sim -- --record -->\n${run}<!-- end of run -->\nAfter.\n`;
  writeFileSync(page, around('an earlier run\n'));
  const totals = { operations: 50_000, faults: 900, virtualSeconds: 7_200, coverage: {} };
  recordRun({ commit: 'abc1234', from: 1, to: 2_000, failedSeeds: [7], ...totals }, page);
  expect(readFileSync(page, 'utf8')).toBe(
    around(
      '| seeds | operations | faults | virtual time | result |\n|---|---|---|---|---|\n| 1 to 2,000 | 50,000 | 900 | 2 h | failed: 7 |\n',
    ),
  );
});
