/**
 * Runs drills, each on a cluster of its own, at 30% of this machine's capacity: `npm run drill -- --all`. Each must keep all promises. The
 * loss and the partition of a zone run every time, the others by turns (by-turns.ts).
 * Latency goals may be missed here, since they depend on the machine and its load; docs/DRILL.md has figures of an idle one.
 * Set TRIPTYCH_DRILL_REPORT to a directory to keep the report.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isTurn } from '../support/by-turns.js';

const ALWAYS = ['zone-kill', 'zone-partition'];
const IN_TURN = [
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
const DRILLS = [...ALWAYS, ...IN_TURN.filter((_, index) => isTurn(index))];
/** The figures of a drill that do not depend on the machine's speed. */
const PROMISES = /^(promises\.|divergence\.|undo\.)/;

interface Report {
  readonly drill: string;
  readonly goals: readonly { readonly figure: string; readonly measured: number | null; readonly passed: boolean }[];
  readonly figures: Readonly<Record<string, number | null>>;
  readonly violations: readonly unknown[];
  readonly bands: readonly unknown[];
}

let code: number | null;
let reports: readonly Report[];
let output = '';
const kept = process.env['TRIPTYCH_DRILL_REPORT'];
const directory = kept ?? mkdtempSync(path.join(tmpdir(), 'triptych-drill-all-'));
const reportOf = (drill: string): Report => reports.find((report) => report.drill === drill)!;

beforeAll(async () => {
  const child = spawn(
    process.execPath,
    ['--enable-source-maps', path.resolve('dist/apps/drill/main.js'), '--all', ...DRILLS, '--report', directory],
    { stdio: ['inherit', 'pipe', 'inherit'] },
  );
  child.stdout.on('data', (chunk: Buffer) => {
    output += chunk.toString();
    process.stdout.write(chunk);
  });
  [code] = (await once(child, 'close')) as [number | null];
  reports = JSON.parse(readFileSync(path.join(directory, 'all.json'), 'utf8')) as Report[];
}, 25 * 60_000);
afterAll(() => {
  if (kept === undefined) rmSync(directory, { recursive: true, force: true });
});

describe('drills', () => {
  it('have run', () => {
    expect(reports.map(({ drill }) => drill)).toEqual(DRILLS);
    expect(code).toBeOneOf([0, 1, 3]);
    expect(readFileSync(path.join(directory, 'all.html'), 'utf8')).toContain('</svg>');
  });

  it('show how far the start of their cluster is', () => {
    expect(output).toMatch(/^ {2}Loaded \d+ films/m);
  });

  it.each(DRILLS)(
    '%s loses no add, brings no film back, leaves replicas equal, makes no false claim and undoes its faults',
    (drill) => {
      const { goals, figures, violations, bands } = reportOf(drill);
      const promises = goals.filter(({ figure }) => PROMISES.test(figure));
      expect(promises).toHaveLength(10);
      expect(promises.filter(({ passed }) => !passed)).toEqual([]);
      expect(violations).toEqual([]);
      expect(bands.length).toBeGreaterThan(0);
      expect(figures['operations']).toBeGreaterThan(200);
    },
  );
});
