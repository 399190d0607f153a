/**
 * A goal sets a limit on one measurement, for some or all drills. The defaults suit a default cluster at 30% of its peak
 * throughput. An `--slo` file replaces the default goals, but never the guarantees:
 *
 *     {"goals": [{"drills": ["zone-kill"], "figure": "device.failed", "atMost": 0}]}
 */
import { z } from 'zod';
import { parseJsonFile } from '../json-file.js';
import type { Bound, Bounds, Figures } from './figures.js';

const Goal = z
  .strictObject({
    drills: z.array(z.string().min(1)).min(1),
    except: z.array(z.string().min(1)).default([]),
    figure: z.string().min(1),
    atMost: z.number().optional(),
    atLeast: z.number().optional(),
  })
  .refine(({ atMost, atLeast }) => atMost !== undefined || atLeast !== undefined, { error: 'needs atMost or atLeast' });
export type Goal = z.output<typeof Goal>;
const Slo = z.strictObject({ goals: z.array(Goal).min(1) });

export interface Judged {
  readonly figure: string;
  readonly target: string;
  readonly measured: number | null;
  readonly passed: boolean;
  /** `open` means inconclusive, which does not count as passed. */
  readonly result: 'pass' | 'missed' | 'open';
  /** The worst-case value, if the load generator stalled. */
  readonly worst?: number | null;
}

const goal = (
  drills: readonly string[],
  figure: string,
  bound: { atMost: number } | { atLeast: number },
  except: readonly string[] = [],
): Goal => ({ drills: [...drills], except: [...except], figure, ...bound });
const none = { atMost: 0 };
const SLOW = ['zone-pause', 'zone-slow'];
const CUT = ['zone-partition', 'zone-partition-one-way'];

/** The guarantees. They apply to every run, and an `--slo` file cannot relax them. */
export const PROMISES: readonly Goal[] = [
  goal(['*'], 'promises.addsLost', none),
  goal(['*'], 'promises.removedReturned', none),
  goal(['*'], 'promises.readsWentBack', none),
  goal(['*'], 'promises.ownWritesUnseen', none),
  goal(['*'], 'promises.sessionsWentBack', none),
  goal(['*'], 'promises.notLinearizable', none),
  goal(['*'], 'promises.fromNowhere', none),
  goal(['*'], 'promises.falseClaims', none),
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
  ...PROMISES,
];

export const isPromise = (figure: string): boolean => PROMISES.some((promise) => promise.figure === figure);

export const appliesTo = ({ drills, except }: Goal, drill: string): boolean =>
  (drills.includes('*') || drills.includes(drill)) && !except.includes(drill);

export function readGoals(content: Uint8Array, name: string): readonly Goal[] {
  return parseJsonFile(content, name, Slo).goals;
}

export function judgeGoals(drill: string, figures: Figures, goals: readonly Goal[], bounds: Bounds = {}): Judged[] {
  return goals
    .filter((one) => appliesTo(one, drill))
    .map((one) => {
      const { figure } = one;
      // A misspelled name is detected only after the run, so throwing here would discard the results.
      if (!(figure in figures))
        return {
          figure,
          target: `unknown measurement; expected one of ${Object.keys(figures).join(', ')}`,
          measured: null,
          passed: false,
          result: 'missed',
        };
      const measured = figures[figure] ?? null;
      const bound = bounds[figure];
      const result =
        measured === null && isPromise(figure) ? 'open' : resultOf(one, bound ?? { best: measured, worst: measured });
      return {
        figure,
        target: targetOf(one),
        measured,
        passed: result === 'pass',
        result,
        ...(bound !== undefined && { worst: bound.worst }),
      };
    });
}

const targetOf = ({ atMost, atLeast }: Goal): string =>
  [atMost !== undefined && `<= ${atMost}`, atLeast !== undefined && `>= ${atLeast}`].filter(Boolean).join(' and ');

/** For most measurements null means "never", which misses the goal. If only one bound is null, the result may be inconclusive. */
function resultOf({ atMost, atLeast }: Goal, { best, worst }: Bound): Judged['result'] {
  const isMet = (value: number | null): boolean =>
    value !== null && (atMost === undefined || value <= atMost) && (atLeast === undefined || value >= atLeast);
  if (isMet(worst) && (best === null || isMet(best))) return 'pass';
  return isMet(best) || isMet(worst) || (best === null && worst !== null) ? 'open' : 'missed';
}
