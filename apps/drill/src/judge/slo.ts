/**
 * A goal sets a limit on one measurement, for some or all drills. The defaults suit a default cluster at 30% of its peak
 * throughput. A goals file (goals-file.ts) replaces the default goals, but never the guarantees.
 */
import type { Bound, Bounds, Figures } from './figures.js';
import { LEAST_SAMPLES } from './overall-figures.js';

export interface Goal {
  /** Names of drills, or "*" for all of them. */
  readonly drills: readonly string[];
  readonly except: readonly string[];
  readonly figure: string;
  readonly atMost?: number | undefined;
  readonly atLeast?: number | undefined;
}

export interface Judged {
  readonly figure: string;
  readonly target: string;
  readonly measured: number | null;
  readonly passed: boolean;
  /** `open` means inconclusive, which does not count as passed. */
  readonly result: 'pass' | 'missed' | 'open';
  /** The worst-case value, if the load generator stalled. */
  readonly worst?: number | null;
  /** Why the result is `open`, unless the cause is a stall. */
  readonly reason?: string;
}

const goal = (
  drills: readonly string[],
  figure: string,
  bound: { atMost: number } | { atLeast: number },
  except: readonly string[] = [],
): Goal => ({ drills: [...drills], except: [...except], figure, ...bound });
const none = { atMost: 0 };
/** Applies only to a run that could test a load balancer. */
const REPEATED_WRITES = goal(['*'], 'promises.repeatedWrites', none);
const SLOW = ['zone-pause', 'zone-slow'];
const CUT = ['zone-partition', 'zone-partition-one-way'];

/** The guarantees. They apply to every run, and an `--slo` file cannot relax them. */
export const PROMISES: readonly Goal[] = [
  goal(['*'], 'promises.addsLost', none),
  goal(['*'], 'promises.removedReturned', none),
  goal(['*'], 'promises.updatesLost', none),
  goal(['*'], 'promises.wrongValues', none),
  goal(['*'], 'promises.wrongResponses', none),
  goal(['*'], 'promises.writesWithoutEffect', none),
  goal(['*'], 'promises.readsWentBack', none),
  goal(['*'], 'promises.ownWritesUnseen', none),
  goal(['*'], 'promises.sessionsWentBack', none),
  goal(['*'], 'promises.notLinearizable', none),
  goal(['*'], 'promises.fromNowhere', none),
  goal(['*'], 'promises.falseClaims', none),
  goal(['*'], 'promises.lateWrites', none),
  REPEATED_WRITES,
  goal(['*'], 'divergence.lists', none),
  goal(['*'], 'afterwards.unread', none),
  goal(['*'], 'undo.failures', none),
];

export const DEFAULT_GOALS: readonly Goal[] = [
  // An overloaded cluster cannot serve everyone.
  goal(['*'], 'device.failed', none, ['overload']),
  goal(['*'], 'survivors.failed', none, ['overload']),
  goal(['zone-kill'], 'device.slowestMs', { atMost: 300 }),
  goal(['zone-kill', ...CUT], 'survivors.longestDarkMs', { atMost: 100 }),
  goal(['node-kill'], 'survivors.longestDarkMs', none),
  goal(['node-kill'], 'survivors.worstWindowTimesBaseline', { atMost: 3 }),
  goal(SLOW, 'survivors.worstWindowMs', { atMost: 100 }),
  goal(SLOW, 'survivors.backWithinMs', { atMost: 500 }),
  goal(CUT, 'cutOff.unanswered', none),
  goal(CUT, 'cutOff.slowestMs', { atMost: 250 }),
  goal(CUT, 'cutOff.backWithinMs', { atMost: 500 }),
  goal(['region-loss', 'region-partition'], 'regions.caughtUpAfterMs', { atMost: 60_000 }),
  goal(['cache-zone-loss'], 'cache.hitRateDrop', { atMost: 0.05 }),
  ...PROMISES,
];

/** A process that stays down fails every drill, but is no reason to doubt the data. */
export const isPromise = (figure: string): boolean =>
  figure !== 'undo.failures' && PROMISES.some((promise) => promise.figure === figure);

export const appliesTo = ({ drills, except }: Goal, drill: string): boolean =>
  (drills.includes('*') || drills.includes(drill)) && !except.includes(drill);

/** Returns the number of operations below which a goal cannot pass. An error rate of 1 in n needs n operations. */
export function samplesNeededBy({ figure, atMost }: Goal): number {
  const toResolve = figure === 'overall.errorRate' && atMost ? Math.ceil(1 / atMost) : 0;
  return Math.max(LEAST_SAMPLES[figure.replace(/^route\.[^.]+/, 'overall')] ?? 0, toResolve);
}

export function judgeGoals(drill: string, figures: Figures, goals: readonly Goal[], bounds: Bounds = {}): Judged[] {
  return goals
    .filter((one) => appliesTo(one, drill) && (one !== REPEATED_WRITES || one.figure in figures))
    .map((one) => judgeGoal(one, figures, bounds[one.figure]));
}

function judgeGoal(one: Goal, figures: Figures, bound: Bound | undefined): Judged {
  const { figure } = one;
  const measured = figures[figure] ?? null;
  const judged = { figure, target: targetOf(one), measured };
  const open = (reason: string): Judged => ({ ...judged, passed: false, result: 'open', reason });
  if (!(figure in figures)) return open(`this run does not measure ${figure}`);
  const result = measured === null && isPromise(figure) ? 'open' : resultOf(one, bound ?? { best: measured, worst: measured });
  const needed = samplesNeededBy(one);
  if (needed > 0 && (measured === null || (result === 'pass' && figures['overall.operations']! < needed)))
    return open(`${figure} needs at least ${needed} ${figure.endsWith('Ms') ? 'successful ' : ''}operations`);
  return { ...judged, passed: result === 'pass', result, ...(bound !== undefined && { worst: bound.worst }) };
}

export const targetOf = ({ atMost, atLeast }: Goal): string =>
  [atMost !== undefined && `<= ${atMost}`, atLeast !== undefined && `>= ${atLeast}`].filter(Boolean).join(' and ');

/** For most measurements null means "never", which misses the goal. If only one bound is null, the result may be inconclusive. */
function resultOf({ atMost, atLeast }: Goal, { best, worst }: Bound): Judged['result'] {
  const isMet = (value: number | null): boolean =>
    value !== null && (atMost === undefined || value <= atMost) && (atLeast === undefined || value >= atLeast);
  if (isMet(worst) && (best === null || isMet(best))) return 'pass';
  return isMet(best) || isMet(worst) || (best === null && worst !== null) ? 'open' : 'missed';
}
