/** Aggregates the reports of many seeds, and records the totals in README.md. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { FAULTS } from './faults.js';
import type { SeedReport } from './seed-pool.js';
import { addCoverage } from './simulation-result.js';

export interface RunFigures {
  readonly commit: string;
  readonly from: number;
  readonly to: number;
  readonly operations: number;
  readonly faults: number;
  readonly virtualSeconds: number;
  readonly failedSeeds: readonly number[];
  readonly coverage: Readonly<Record<string, number>>;
}

export class RunTally {
  readonly coverage: Record<string, number> = {};
  readonly failed: SeedReport[] = [];
  seeds = 0;
  operations = 0;
  faults = 0;
  virtualMs = 0;
  readonly #beganMs = performance.now();

  constructor() {
    for (const { name } of FAULTS) this.coverage[`fault: ${name}`] = 0;
  }

  add(report: SeedReport): void {
    this.seeds++;
    this.operations += report.operations;
    this.faults += report.faults;
    this.virtualMs += report.virtualMs;
    addCoverage(this.coverage, report.coverage);
    if (report.violations.length > 0) this.failed.push(report);
  }

  get rate(): string {
    const seconds = (performance.now() - this.#beganMs) / 1_000;
    const perSecond = (value: number, digits = 0): string => (value / seconds).toFixed(digits);
    return `per second: ${perSecond(this.virtualMs / 1_000)} virtual seconds, ${perSecond(this.operations)} operations, ${perSecond(this.seeds, 2)} seeds`;
  }

  /** Faults and mechanisms that never ran. */
  get neverRan(): string[] {
    return Object.entries(this.coverage)
      .filter(([, times]) => times === 0)
      .map(([what]) => what)
      .sort();
  }

  figures(from: number, to: number): RunFigures {
    return {
      commit: commit(),
      from,
      to,
      operations: this.operations,
      faults: this.faults,
      virtualSeconds: Math.round(this.virtualMs / 1_000),
      failedSeeds: this.failed.map(({ seed }) => seed).sort((a, b) => a - b),
      coverage: Object.fromEntries(Object.entries(this.coverage).sort(([a], [b]) => (a < b ? -1 : 1))),
    };
  }
}

/** Returns the checked-out commit, followed by `+` if files outside docs/ are modified. */
export function commit(): string {
  const git = (...what: string[]): string =>
    execFileSync('git', what, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  try {
    return `${git('rev-parse', '--short', 'HEAD')}${git('status', '--porcelain', '--', '.', ':!docs') === '' ? '' : '+'}`;
  } catch {
    return 'unknown';
  }
}

const ROW_BEGINS = '<!-- latest run: written by npm run sim -- --record -->\n';
const ROW_ENDS = '<!-- end of run -->';

/**
 * Replaces the results of the last recorded run in a page.
 * @throws Error if the page lacks the markers around them
 */
export function recordRun(figures: RunFigures, page = 'test/simulation/store/README.md'): void {
  const text = readFileSync(page, 'utf8');
  const [begin, end] = [text.indexOf(ROW_BEGINS), text.indexOf(ROW_ENDS)];
  if (begin < 0 || end < begin) throw new Error(`${page} lacks the markers between which the figures of a run belong`);
  writeFileSync(page, text.slice(0, begin + ROW_BEGINS.length) + tableOf(figures) + text.slice(end));
}

function tableOf({ from, to, operations, faults, virtualSeconds, failedSeeds }: RunFigures): string {
  const number = (value: number): string => value.toLocaleString('en-GB');
  const result = failedSeeds.length === 0 ? 'clean' : `failed: ${failedSeeds.join(', ')}`;
  const cells = [
    `${number(from)} to ${number(to)}`,
    number(operations),
    number(faults),
    `${number(Math.round(virtualSeconds / 3_600))} h`,
    result,
  ];
  return `| seeds | operations | faults | virtual time | result |\n|---|---|---|---|---|\n| ${cells.join(' | ')} |\n`;
}
