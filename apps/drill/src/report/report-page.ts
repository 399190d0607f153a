/** Renders the goals, measurements and plots of each drill as one self-contained HTML page. */
import { meaningOf } from '../judge/figure-names.js';
import { PAGE_STYLE } from './page-style.js';
import { escaped } from './plot.js';
import { PLOT_SCRIPT } from './plot-script.js';
import { plotsOf } from './run-plots.js';
import { conditionsOf, type DrillEnvironment, releasesText } from './drill-environment.js';
import { repeatText } from './repeat-command.js';
import type { DrillReport, OtherLoad } from './drill-report.js';
import { answerTexts, measuredText, numberText, resultText, whyOpen } from './report-table.js';
import { paragraphOf } from './summary.js';

const VIOLATIONS_OPEN = 20;

export function pageOf(reports: readonly DrillReport[]): string {
  const title = reports.length === 1 ? `Drill ${reports[0]!.drill}` : `${reports.length} drills`;
  const body = [
    `<h1>${escaped(title)}</h1>`,
    `<p class="note">${escaped(releasesText(reports[0]!.environment))}</p>`,
    ...(reports.length > 1 ? [summary(reports)] : []),
    ...reports.map(section),
    environmentSection(reports[0]!.environment),
  ];
  return documentOf(title, body);
}

/** @param parts HTML fragments */
export const documentOf = (title: string, parts: readonly string[]): string =>
  `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>${escaped(title)}</title><style>${PAGE_STYLE}</style><body>${parts.join('\n')}<script>${PLOT_SCRIPT}</script></body></html>\n`;

/** Renders a table from HTML cells. `heads` may be empty. */
export function table(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const head = heads.length === 0 ? '' : `<tr>${heads.map((name) => `<th>${name}</th>`).join('')}</tr>`;
  return `<div class="scroll"><table>${head}${rows.map((cells) => `<tr>${cells.join('')}</tr>`).join('')}</table></div>`;
}
export const textCell = (text: string): string => `<td>${escaped(text)}</td>`;
export const numberCell = (text: string | number): string => `<td class="n">${escaped(String(text))}</td>`;
const secondsCell = (seconds: number | undefined): string =>
  numberCell(Number.isFinite(seconds) ? `${seconds!.toFixed(1)} s` : '-');
const noteCell = (text: string): string => `<td class="note">${escaped(text)}</td>`;
const outcomeCell = (css: string, text: string): string => `<td class="${css}">${escaped(text)}</td>`;

function summary(reports: readonly DrillReport[]): string {
  const rows = reports.map(({ drill, about, answers, goals }) => [
    `<td><a href="#${escaped(drill)}">${escaped(drill)}</a></td>`,
    outcomeCell(cssOf(answers.promises), answers.promises),
    outcomeCell(cssOf(answers.service), answers.service),
    numberCell(`${goals.filter(({ passed }) => passed).length}/${goals.length}`),
    textCell(about),
  ]);
  return table(['drill', 'guarantees', 'service', 'goals met', 'fault'], rows);
}

function section(report: DrillReport): string {
  const { drill, about, outcome, answers, goals, figures, load, bands, others = [] } = report;
  const { violations, faultsOfTheDrill, failures, operations } = report;
  const texts = answerTexts(report);
  const peak = load.peakPerS === null ? '' : `, with a measured peak of ${Math.round(load.peakPerS)}`;
  return [
    `<h2 id="${escaped(drill)}">${escaped(drill)}: <span class="${cssOf(outcome)}">${outcome}</span></h2>`,
    ...(report.summary === undefined ? [] : [`<p class="summary">${escaped(paragraphOf(report.summary, report.outcome))}</p>`]),
    `<p class="answers">Guarantees: <b class="${cssOf(answers.promises)}">${escaped(texts.promises)}</b><br>Service: <b class="${cssOf(answers.service)}">${escaped(texts.service)}</b></p>`,
    ...(about === '' ? [] : [`<p>Fault: ${escaped(about)}.</p>`]),
    `<p>Load: ${Math.round(load.ratePerS)} requests per second${peak}; ${load.arrivals} arrivals, ${load.users} users, seed ${load.seed}.</p>`,
    ...(report.notes ?? []).map((note) => `<p class="open">Note: ${escaped(note)}</p>`),
    ...faultsOfTheDrill.map((fault) => `<p class="open">Not measured: ${escaped(fault)}</p>`),
    plotsOf(report),
    '<h3>Goals</h3>',
    goalTable(goals, report.notChecked),
    ...others.flatMap(({ name, parts }) => [`<h3>Results from ${escaped(name)}</h3>`, otherTable(parts)]),
    '<h3>Faults</h3>',
    table(
      ['fault', 'injected', 'undone', 'recovered'],
      bands.map(({ what, fromS, toS, recoveredS }) => [textCell(what), ...[fromS, toS, recoveredS].map(secondsCell)]),
    ),
    ...(violations.length === 0 ? [] : ['<h3>Violated guarantees</h3>', violationTable(violations.slice(0, VIOLATIONS_OPEN))]),
    ...(violations.length <= VIOLATIONS_OPEN
      ? []
      : [`<details><summary>Further violations</summary>${violationTable(violations.slice(VIOLATIONS_OPEN))}</details>`]),
    ...(failures.length === 0 ? [] : ['<h3>Failed operations</h3>', failureTable(failures)]),
    ...(operations.length === 0
      ? []
      : [`<details><summary>Attempts of failed or slow operations</summary>${operationTable(operations)}</details>`]),
    '<details><summary>All measurements</summary>',
    table(
      [],
      Object.entries(figures).map(([name, value]) => [textCell(name), numberCell(numberText(value)), noteCell(meaningOf(name))]),
    ),
    '</details>',
  ].join('\n');
}

const goalTable = (goals: DrillReport['goals'], notChecked: readonly string[] = []): string =>
  table(
    ['measurement', 'measured', 'target', 'result', 'meaning'],
    [
      ...goals.map((goal) => [
        textCell(goal.figure),
        numberCell(measuredText(goal)),
        numberCell(goal.target),
        outcomeCell(cssOf(goal.result), [resultText(goal), whyOpen(goal)].filter(Boolean).join(', because ')),
        noteCell(meaningOf(goal.figure)),
      ]),
      ...notChecked.map((figure) => [
        textCell(figure),
        numberCell('-'),
        numberCell(''),
        textCell('not checked, because the run had no such operation'),
        noteCell(meaningOf(figure)),
      ]),
    ],
  );

const violationTable = (violations: DrillReport['violations']): string =>
  table(
    ['rule', 'user', 'time', 'trace id', 'what happened'],
    violations.map(({ rule, user = '', at = '', traceId = '', what }) => [rule, user, at, traceId, what].map(textCell)),
  );

const otherTable = (parts: OtherLoad['parts']): string =>
  table(
    ['', 'requests', 'failed', 'p50 ms', 'p99 ms'],
    parts.map(({ when, requests, failed, p50Ms, p99Ms }) => [
      textCell(when),
      ...[requests, failed, p50Ms, p99Ms].map((value) => numberCell(numberText(value))),
    ]),
  );

const failureTable = (failures: DrillReport['failures']): string =>
  table(
    ['client', 'operation', 'last response', 'count'],
    failures.map(({ who, kind, said, count }) => [textCell(who), textCell(kind), textCell(said), numberCell(count)]),
  );

const operationTable = (operations: DrillReport['operations']): string =>
  table(
    ['due at', 'client', 'operation', 'level', 'result', 'attempts'],
    operations.map(({ who, kind, level, dueS, tookMs, ok, trail }) => [
      secondsCell(dueS),
      ...[who, kind, level, `${ok ? 'succeeded' : 'failed'} after ${tookMs} ms`].map(textCell),
      `<td>${trail.map(escaped).join('<br>')}</td>`,
    ]),
  );

export function environmentSection(environment: DrillEnvironment): string {
  const rows = conditionsOf(environment).map((row) => row.map(textCell));
  return `<h2>Environment</h2>${table([], rows)}<p>To repeat this run:</p><pre>${escaped(repeatText(environment))}</pre>`;
}

const GOOD = new Set(['passed', 'kept', 'good', 'pass']);
const BAD = new Set(['failed', 'broken', 'bad', 'missed']);
export const cssOf = (result: string): string => (GOOD.has(result) ? 'good' : BAD.has(result) ? 'bad' : 'open');
