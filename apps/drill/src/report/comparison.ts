/** Compares the conditions and measurements of two runs. */
import { tableOf } from '@app/terminal';
import type { StoredReport } from './report-files.js';
import { KEY_FIGURES, numberText } from './report-table.js';
import { documentOf, numberCell, table, textCell } from './report-page.js';
import { plotsOf } from './run-plots.js';
import { escaped } from './plot.js';

export interface Comparison {
  readonly drill: string;
  readonly a: StoredReport;
  readonly b: StoredReport;
  /** Test conditions that differ between the runs, any of which may explain a difference in the measurements. */
  readonly conditions: readonly Row[];
  readonly figures: readonly Row[];
}

interface Row {
  readonly name: string;
  readonly a: string;
  readonly b: string;
  /** b divided by a. Empty if the ratio is meaningless. */
  readonly times: string;
}

/** Pairs the reports by drill name. Two single reports are always paired, even if their drills differ. */
export function comparisonsOf(a: readonly StoredReport[], b: readonly StoredReport[]): Comparison[] {
  if (a.length === 1 && b.length === 1) return [comparisonOf(a[0]!, b[0]!)];
  return a.flatMap((one) => b.filter(({ drill }) => drill === one.drill).map((other) => comparisonOf(one, other)));
}

function comparisonOf(a: StoredReport, b: StoredReport): Comparison {
  const row = (name: string, left: string, right: string, times = ''): Row => ({ name, a: left, b: right, times });
  const conditions = [
    row('drill', a.drill, b.drill),
    row('release', a.environment.testedRelease ?? 'unknown', b.environment.testedRelease ?? 'unknown'),
    row('commit', a.environment.commit, b.environment.commit),
    row('cluster', a.environment.cluster, b.environment.cluster),
    row('cores', String(a.environment.cpus), String(b.environment.cpus)),
    row('requests per second', numberText(Math.round(a.load.ratePerS)), numberText(Math.round(b.load.ratePerS))),
    row('users', String(a.load.users), String(b.load.users)),
    row('films per list', String(a.load.listSize), String(b.load.listSize)),
    row('seed', String(a.load.seed), String(b.load.seed)),
  ].filter((one) => one.a !== one.b);
  const names = [...new Set([...[a, b].flatMap(({ goals }) => goals.map(({ figure }) => figure)), ...KEY_FIGURES])];
  const figures = names
    .filter((name) => name in a.figures || name in b.figures)
    .map((name) => {
      const [left, right] = [a.figures[name] ?? null, b.figures[name] ?? null];
      return row(
        name,
        numberText(left),
        numberText(right),
        left !== null && right !== null && left > 0 ? (right / left).toFixed(2) : '',
      );
    });
  return { drill: a.drill, a, b, conditions, figures: [row('outcome', a.outcome, b.outcome), ...figures] };
}

export function linesOfComparison({ drill, a, b, conditions, figures }: Comparison): string[] {
  const heads = ['', `A: ${a.environment.date}`, `B: ${b.environment.date}`, 'B / A'];
  const cells = (rows: readonly Row[]): string[][] => rows.map((one) => [one.name, one.a, one.b, one.times]);
  return ['', `== ${drill}`, ...tableOf([heads, ...cells(conditions), ...cells(figures)])];
}

export function comparisonPage(comparisons: readonly Comparison[]): string {
  const title = `Drill ${comparisons.map(({ drill }) => drill).join(', ')}: two runs`;
  return documentOf(title, [`<h1>${escaped(title)}</h1>`, ...comparisons.flatMap(sectionOf)]);
}

function sectionOf({ drill, a, b, conditions, figures }: Comparison): string[] {
  const heads = ['', 'A', 'B', 'B / A'];
  const cells = (rows: readonly Row[]): string[][] =>
    rows.map((one) => [textCell(one.name), textCell(one.a), textCell(one.b), numberCell(one.times)]);
  const column = (name: string, report: StoredReport): string =>
    `<div><h3>${name}: ${escaped(report.environment.date)}</h3>${plotsOf(report)}</div>`;
  return [
    `<h2>${escaped(drill)}</h2>`,
    ...(conditions.length === 0 ? [] : ['<h3>Different conditions</h3>', table(heads, cells(conditions))]),
    '<h3>Measurements</h3>',
    table(heads, cells(figures)),
    `<div class="beside">${column('A', a)}${column('B', b)}</div>`,
  ];
}
