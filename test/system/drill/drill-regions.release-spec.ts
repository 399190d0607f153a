/** Runs the region drills with real processes. Like drill-all.long-spec.ts, it asserts nothing that depends on the machine's speed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { DrillReport } from '../../../apps/drill/src/report/drill-report.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-drill-regions-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

for (const drill of ['region-loss', 'region-partition']) {
  it(`${drill} keeps every guarantee, and the regions catch up`, { timeout: 480_000 }, async () => {
    const flags = `--brief --nodes-per-zone 1 --rate 25 --users 40 --list-size 5 --patience 3000 --report ${directory}`.split(
      ' ',
    );
    await once(
      spawn(process.execPath, [path.resolve('dist/apps/cli/main.js'), 'drill', drill, ...flags], { stdio: 'inherit' }),
      'close',
    );
    const report = JSON.parse(readFileSync(path.join(directory, `${drill}.json`), 'utf8')) as DrillReport;
    expect(report).toMatchObject({ violations: [], faultsOfTheDrill: [], answers: { promises: 'kept' } });
    expect(report.figures['device.failed']).toBe(0);
    expect(report.figures['regions.caughtUpAfterMs']).toBeGreaterThan(0);
  });
}
