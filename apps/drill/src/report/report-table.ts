/** Formats a report for the terminal: goals, key measurements, failures and coverage gaps. */
import { counted, tableOf } from '@app/terminal';
import { hasCheckedOperations } from '../judge/checked-operations.js';
import { isRouteFigure } from '../judge/route-figures.js';
import { isPromise, type Judged } from '../judge/slo.js';
import type { DrillReport, OtherLoad } from './drill-report.js';
import { paragraphOf } from './summary.js';

const VIOLATION_LENGTH = 500;
const VIOLATIONS_SHOWN = 10;
const LINE_LENGTH = 110;

export const KEY_FIGURES = [
  'operations',
  'operations.failed',
  'overall.p50Ms',
  'overall.p99Ms',
  'overall.p999Ms',
  'overall.errorRate',
  'device.failed',
  'device.slowestMs',
  'device.longestDarkMs',
  'survivors.failed',
  'survivors.slowestMs',
  'survivors.baselineWindowMs',
  'survivors.worstWindowMs',
  'survivors.backWithinMs',
  'cutOff.slowestPageMs',
  'faultyZone.servedShare',
  'plain.abandonedWrites',
  'reads.one.stale',
  'divergence.settledAfterMs',
  'regions.watermarkAgeMs',
  'regions.writesBeforeWatermark',
  'cache.hitRateBefore',
  'cache.hitRateDuring',
  'cache.hitRateAfter',
  'cache.otherZoneHits',
  'volumes.fallbacks',
  'volumes.hedges',
  'volumes.failovers',
  'volumes.hintsStored',
  'overload.goodputTimesPeak',
  'generator.unmeasuredShare',
];

export function numberText(value: number | null): string {
  if (value === null) return '-';
  if (Number.isInteger(value)) return String(value);
  if (Math.abs(value) < 0.1) return String(Number(value.toPrecision(2)));
  return value < 10 ? value.toFixed(2) : value.toFixed(0);
}

/** Returns the measured value, or a range if generator stalls make the value uncertain. */
export function measuredText({ measured, worst }: Judged): string {
  const [least, most] = [numberText(measured), worst === null ? 'unknown' : numberText(worst ?? measured)];
  return least === most ? least : `${least} to ${most}`;
}

export const resultText = ({ result }: Judged): string => ({ pass: 'pass', missed: 'MISSED', open: 'not measured' })[result];

/** Says why a goal is neither met nor missed. */
export const whyOpen = ({ result, reason, worst }: Judged): string | undefined =>
  result !== 'open'
    ? undefined
    : (reason ?? (worst === undefined ? 'the run had nothing to measure' : 'the load generator stalled'));

/** Describes a violation with what is needed to look it up. */
export function violationText({ rule, what, user, at, traceId }: DrillReport['violations'][number]): string {
  const source = [user && `user ${user}`, at, traceId && `trace id ${traceId}`].filter(Boolean).join(', ');
  return `${rule}: ${what.slice(0, VIOLATION_LENGTH)}${source && ` (${source})`}`;
}

function promisesText(report: DrillReport): string {
  const { answers, unfollowedRoutes = [] } = report;
  const exception = answers.promises === 'kept' && unfollowedRoutes.length > 0;
  return `${textOnList(report)}${exception ? `; the writes of ${unfollowedRoutes.join(' and ')} were not checked` : ''}`;
}

function textOnList({ answers: { promises }, figures, notChecked = [], load: { list } }: DrillReport): string {
  const [reads, writes, name] = [figures['checked.reads'], figures['checked.writes'], list ?? 'favorites'];
  const kept = [
    !notChecked.includes('promises.addsLost') && `no acknowledged add to ${name} was lost`,
    !notChecked.includes('promises.removedReturned') && `no removed ${list === undefined ? 'film' : 'item'} came back`,
  ].filter(Boolean);
  const verdict = promises === 'kept' && kept.length > 0 ? `kept: ${kept.join(', and ')}` : promises;
  // Reports from earlier releases have no counts.
  if (reads === undefined) return verdict;
  if (hasCheckedOperations(figures))
    return promises === 'not checked'
      ? verdict
      : `${verdict} (checked ${counted(reads!, 'read')} and ${counted(writes!, 'write')} of ${name})`;
  const remedy = 'add list, add or remove to --mix, and name a declared list with --list';
  return promises === 'broken' ? verdict : `${verdict}, because the mix has no operation on ${name}: ${remedy}`;
}

/** Returns the two verdicts of a drill, each with a short reason. */
export function answerTexts(report: DrillReport): { promises: string; service: string } {
  const { answers, goals, figures, stopReason } = report;
  const { service } = answers;
  const promises = promisesText(report);
  if (stopReason !== undefined) return { promises, service: `${service}: the drill was stopped, because ${stopReason}` };
  if (report.notRecovered?.length)
    return { promises, service: `bad: the cluster did not recover: ${report.notRecovered.join('; ')}` };
  const open = goals.filter(({ result, worst }) => result === 'open' && worst !== undefined).map(({ figure }) => figure);
  const lateShare = figures['generator.unmeasuredShare'] ?? 0;
  const late = `the load generator stalled during ${(100 * lateShare).toFixed(1)}% of the run, which makes ${open.join(' and ')} inconclusive: repeat the drill on a less busy machine, or with a lower --rate`;
  const missed = goals.filter(({ figure, result }) => result === 'missed' && !isPromise(figure)).map(({ figure }) => figure);
  const reasons = [...goals.flatMap(({ reason }) => reason ?? []), ...(open.length > 0 ? [late] : [])];
  if (service === 'not measured')
    return { promises, service: reasons.length > 0 ? `${service}, because ${reasons.join(', and ')}` : service };
  return { promises, service: missed.length === 0 ? 'good: every goal was met' : `bad: ${missed.join(' and ')} missed the goal` };
}

const goalRows = ({ goals, notChecked = [] }: DrillReport): string[][] => [
  ...goals.map((goal) => [goal.figure, measuredText(goal), goal.target, resultText(goal)]),
  ...notChecked.map((figure) => [figure, '-', '', 'not checked']),
];

/** A violation quotes a response, whose control characters must not reach the terminal. */
const printable = (text: string): string => text.replace(/\p{Cc}+/gu, ' ');

const wrapped = (text: string): string[] => printable(text).match(new RegExp(`\\S.{0,${LINE_LENGTH}}(?= |$)|\\S+`, 'g')) ?? [];

export function linesOf(report: DrillReport): string[] {
  const { drill, outcome, figures, violations, faultsOfTheDrill, failures, operations } = report;
  const { promises, service } = answerTexts(report);
  const shown = [...KEY_FIGURES, ...Object.keys(figures).filter(isRouteFigure)].flatMap((name) =>
    name in figures ? [[name, numberText(figures[name]!)]] : [],
  );
  const failed = failures.slice(0, 12).map(({ who, kind, said, count }) => [String(count), who, kind, said]);
  const notable = operations.slice(0, 12).map(({ who, kind, level, dueS, tookMs, ok, trail }) => {
    return [`at ${dueS.toFixed(1)} s`, who, kind, level, `${ok ? 'succeeded' : 'failed'} after ${tookMs} ms:`, trail.join(', ')];
  });
  const hidden = violations.length - VIOLATIONS_SHOWN;
  return [
    ...(report.summary === undefined ? [] : ['', ...wrapped(paragraphOf(report.summary, report.outcome))]),
    '',
    ...tableOf([['goal', 'measured', 'target', ''], ...goalRows(report)]),
    '',
    ...tableOf(shown),
    ...(failed.length === 0 ? [] : ['', 'most frequent failures', ...tableOf(failed)]),
    ...(notable.length === 0 ? [] : ['', 'attempts of failed or slow operations', ...tableOf(notable)]),
    ...violations.slice(0, VIOLATIONS_SHOWN).map((one) => `BROKEN  ${printable(violationText(one))}`),
    ...(hidden > 0 ? [`BROKEN  and ${hidden} more, which the HTML and JSON reports list`] : []),
    ...(report.notes ?? []).map((note) => `NOTE  ${note}`),
    ...report.goals.flatMap((goal) => (goal.result === 'open' ? `NOT MEASURED  ${goal.figure}: ${whyOpen(goal)}` : [])),
    ...faultsOfTheDrill.map((fault) => `NOT MEASURED  ${fault}`),
    '',
    `guarantees: ${promises}`,
    `service: ${service}`,
    ...(report.leftBehind ?? []).map((problem) => `cleanup: failed: ${problem}`),
    `${drill}: ${outcome}`,
  ];
}

/** Formats another load tool's results from before, during and after the fault. */
export const linesOfOther = ({ name, parts }: OtherLoad): string[] =>
  tableOf([
    [name, 'requests', 'failed', 'p50 ms', 'p99 ms'],
    ...parts.map(({ when, requests, failed, p50Ms, p99Ms }) => [when, ...[requests, failed, p50Ms, p99Ms].map(numberText)]),
  ]);

/** Summarizes several drills, with one row per goal and then one row per drill. */
export function linesOfAll(reports: readonly DrillReport[]): string[] {
  return [
    '',
    ...tableOf([
      ['drill', 'goal', 'measured', 'target', ''],
      ...reports.flatMap((report) => goalRows(report).map((row) => [report.drill, ...row])),
    ]),
    '',
    ...tableOf([
      ['drill', 'outcome', 'guarantees', 'service', 'goals met', ''],
      ...reports.map(({ drill, outcome, answers, goals, faultsOfTheDrill }) => [
        drill,
        outcome,
        answers.promises,
        answers.service,
        `${goals.filter(({ passed }) => passed).length}/${goals.length}`,
        faultsOfTheDrill.join('; '),
      ]),
    ]),
  ];
}
