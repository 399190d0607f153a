/**
 * Runs `triptych drill --all` on temporary clusters, at 30% of this machine's capacity. Every drill must uphold all guarantees.
 * Latency goals are not asserted, because they depend on the machine and its load; docs/drill/index.md has measurements from
 * an idle machine.
 * Set TRIPTYCH_DRILL_REPORT to a directory to keep the reports.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { shareOf } from '../../support/rotation.js';

/** CI runs a fifth of these. */
const OTHER_DRILLS = [
  'zone-partition',
  'zone-partition-one-way',
  'zone-slow',
  'zone-pause',
  'gateway-kill',
  'node-kill',
  'rolling-restart',
  'disk-full',
  'clock-skew',
  'flapping',
  'lossy-link',
  'overload',
];
const DRILLS = ['zone-kill', ...shareOf(OTHER_DRILLS)];
/** The measurements that do not depend on the machine's speed. */
const PROMISES = /^(promises\.|divergence\.|undo\.)/;

interface Report {
  readonly drill: string;
  readonly notChecked: readonly string[];
  readonly goals: readonly { readonly figure: string; readonly measured: number | null; readonly passed: boolean }[];
  readonly figures: Readonly<Record<string, number | null>>;
  readonly violations: readonly unknown[];
  readonly faults: readonly { readonly result: string }[];
  readonly bands: readonly unknown[];
}

/** A drill takes a fixed time and leaves most of the machine idle, so two run side by side. */
const BATCHES = [0, 1].map((batch) => DRILLS.filter((_, index) => index % 2 === batch));

let runs: readonly Awaited<ReturnType<typeof runBatch>>[];
const kept = process.env['TRIPTYCH_DRILL_REPORT'];
const directory = kept ?? mkdtempSync(path.join(tmpdir(), 'triptych-drill-all-'));
const reportOf = (drill: string): Report => runs.flatMap(({ reports }) => reports).find((report) => report.drill === drill)!;

async function runBatch(drills: readonly string[], index: number) {
  const reportDirectory = path.join(directory, String(index + 1));
  const child = spawn(
    process.execPath,
    ['--enable-source-maps', path.resolve('dist/apps/cli/main.js'), 'drill', '--all', ...drills, '--report', reportDirectory],
    { stdio: ['inherit', 'pipe', 'inherit'] },
  );
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  const [code] = (await once(child, 'close')) as [number | null];
  process.stdout.write(output);
  const read = (name: string): string => readFileSync(path.join(reportDirectory, name), 'utf8');
  return { drills, code, output, reports: JSON.parse(read('all.json')) as Report[], page: read('all.html') };
}

beforeAll(async () => {
  runs = await Promise.all(BATCHES.map(runBatch));
}, 25 * 60_000);
afterAll(() => {
  if (kept === undefined) rmSync(directory, { recursive: true, force: true });
});

describe('drills', () => {
  it('have run', () => {
    for (const { drills, code, reports, page } of runs) {
      expect(reports.map(({ drill }) => drill)).toEqual(drills);
      expect(code).toBeOneOf([0, 1, 3]);
      expect(page).toContain('</svg>');
    }
  });

  it('report progress while their cluster starts', () => {
    for (const { output } of runs) expect(output).toMatch(/^ {2}Loaded \d+ films/m);
  });

  it.each(DRILLS)(
    '%s loses no add, brings no film back, leaves replicas equal, makes no false claim and undoes its faults',
    (drill) => {
      const { goals, notChecked, figures, violations, bands, faults } = reportOf(drill);
      const promises = goals.filter(({ figure }) => PROMISES.test(figure));
      // Favorites have no updates, the load has no custom routes, and only some faults make a device abandon a write.
      expect(notChecked).toEqual([
        'promises.updatesLost',
        'promises.writesWithoutEffect',
        ...(figures['plain.abandonedWrites'] === 0 ? ['promises.lateWrites'] : []),
      ]);
      expect(promises).toHaveLength(15 - notChecked.length);
      expect(promises.filter(({ passed }) => !passed)).toEqual([]);
      expect(violations).toEqual([]);
      // A lost packet need not delay a response that the drill sees, and a flap is shorter than a busy machine's stalls.
      const results = ['observed', ...(['lossy-link', 'flapping'].includes(drill) ? ['not checked'] : [])];
      expect(faults.filter(({ result }) => !results.includes(result))).toEqual([]);
      expect(faults).not.toEqual([]);
      expect(bands.length).toBeGreaterThan(0);
      expect(figures['operations']).toBeGreaterThan(200);
    },
  );
});
