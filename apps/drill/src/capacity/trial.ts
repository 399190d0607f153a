/** A trial is a short run at one rate. This file decides whether the goals were met and, if not, determines the cause. */
import type { Evidence } from '../judge/evidence.js';
import type { Figures } from '../judge/figures.js';
import { hasCheckedOperations } from '../judge/checked-operations.js';
import { type Goal, type Judged, judgeGoals, PROMISES, samplesNeededBy, targetOf } from '../judge/slo.js';
import { judge, NO_CLAIMS } from '../judge/verdict.js';
import type { Answers } from '../report/drill-report.js';
import { measuredText } from '../report/report-table.js';

export interface Trial {
  readonly ratePerS: number;
  /**
   * `missed`: the cluster missed a goal. `generator`: the load generator could not keep up. `stopped`: continuing would be harmful,
   * or a guarantee was violated. `unmeasured`: a goal could not be measured for another reason.
   */
  readonly result: 'held' | 'missed' | 'generator' | 'stopped' | 'unmeasured';
  /** Why the goals were not met. Empty if they were met. */
  readonly reason: string;
  readonly guarantees: Answers['promises'];
  readonly goals: readonly Judged[];
  readonly figures: Figures;
}

export const CAPACITY = 'capacity';

const goal = (figure: string, atMost: number): Goal => ({ drills: [CAPACITY], except: [], figure, atMost });
const ERROR_RATE_GOAL = goal('overall.errorRate', 0.001);
const DEFAULT_GOALS = [goal('overall.p99Ms', 100), ERROR_RATE_GOAL];
/** The measurements that a trial does not have, because no fault begins or ends during it, and no response is dropped. */
const AROUND_A_FAULT = /Window|backWithin|repeatedWrites|^(cutOff|faultyZone|overload|divergence|volumes|undo)\./;
export const isTrialFigure = (figure: string): boolean => !AROUND_A_FAULT.test(figure);

/** A generator that is busy for more than this fraction of the time adds its own queueing to every latency. */
const BUSY_SHARE_MOST = 0.9;
/** Allows for the randomness of the arrivals, and for some failures. */
const SAMPLE_MARGIN = 1.2;
const LONGEST_EXTENSION_S = 120;

/** At least one goal must limit failures: a cluster that rejects most requests can serve the others very quickly. */
export function trialGoals(custom: readonly Goal[] | null): readonly Goal[] {
  if (custom === null) return DEFAULT_GOALS;
  return custom.some(({ figure }) => /^(overall\.errorRate|(operations|device)\.failed)$/.test(figure))
    ? custom
    : [...custom, ERROR_RATE_GOAL];
}

/** Returns the measured time of a trial in seconds, which is extended at a low rate until the goals have enough samples. */
export function trialDurationS(ratePerS: number, goals: readonly Goal[], leastS: number): number {
  const neededS = Math.ceil((SAMPLE_MARGIN * Math.max(...goals.map(samplesNeededBy))) / ratePerS);
  return Math.max(leastS, Math.min(neededS, LONGEST_EXTENSION_S));
}

/** Tells the user how long an extended trial measures, and which goal needs that. Returns null if the trial is not extended. */
export function extensionNotice(ratePerS: number, goals: readonly Goal[], leastS: number): string | null {
  const durationS = trialDurationS(ratePerS, goals, leastS);
  if (durationS === leastS) return null;
  const neediest = goals.reduce((most, one) => (samplesNeededBy(one) > samplesNeededBy(most) ? one : most));
  const cause = `the goal ${neediest.figure} ${targetOf(neediest)} needs ${samplesNeededBy(neediest)} requests`;
  return `the trial at ${ratePerS} per second will measure for ${durationS} s instead of ${leastS} s, because ${cause}`;
}

export function judgeTrial(evidence: Evidence, goals: readonly Goal[]): Trial {
  const { figures, bounds, violations } = judge(evidence);
  const judged = judgeGoals(CAPACITY, figures, goals, bounds);
  const isChecked =
    hasCheckedOperations(figures) && PROMISES.every(({ figure }) => !isTrialFigure(figure) || figures[figure] === 0);
  const guarantees = violations.length > 0 ? 'broken' : isChecked ? 'kept' : 'not checked';
  const trial = (result: Trial['result'], reason: string): Trial => ({
    ratePerS: evidence.plan.ratePerS,
    result,
    reason,
    guarantees,
    goals: judged,
    figures: Object.fromEntries(Object.entries(figures).filter(([name]) => isTrialFigure(name))),
  });
  const textOf = (some: readonly Judged[]): string =>
    some.map((one) => one.reason ?? `${one.figure} was ${measuredText(one)} (goal: ${one.target})`).join(' and ');
  const [violation] = violations;
  if (violation !== undefined)
    return trial('stopped', `a guarantee was violated: ${violation.rule}: ${violation.what.slice(0, 300)}`);
  const { busyShare } = evidence.run;
  const busy = busyShare > BUSY_SHARE_MOST && `a load generator was busy for ${Math.round(100 * busyShare)}% of the time`;
  if (evidence.stopReason !== undefined)
    return trial(busy ? 'unmeasured' : 'stopped', [evidence.stopReason, busy].filter(Boolean).join(', but '));
  const unmet = judged.filter(({ passed }) => !passed);
  // Without the header, a fault that had no effect would go unnoticed.
  if (unmet.length === 0) return evidence.run.claims.length > 0 ? trial('held', '') : trial('unmeasured', NO_CLAIMS);
  if (busy) return trial('generator', `${textOf(unmet)}, but ${busy}`);
  const missed = unmet.filter(({ result }) => result === 'missed');
  if (missed.length > 0) return trial('missed', textOf(missed));
  return unmet.some(({ reason }) => reason !== undefined)
    ? trial('unmeasured', textOf(unmet))
    : trial('generator', `${textOf(unmet)}, because a load generator stalled`);
}
