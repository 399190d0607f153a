/** The stored result of a drill: the content of the JSON file, from which the HTML page is rendered. */
import { hasCheckedOperations, isUnfollowed } from '../judge/checked-operations.js';
import type { Evidence } from '../judge/evidence.js';
import { isPromise, type Judged } from '../judge/slo.js';
import type { TracedViolation } from '../judge/traced-violations.js';
import type { Verdict } from '../judge/verdict.js';
import { type DrillScript, withoutArguments } from '../script/drill-script.js';
import type { DrillEnvironment } from './drill-environment.js';
import { allSeries, bandsOf, type FaultBand, type Period, type Series, stallsOf } from './series.js';
import { type Outcome, type Summary, summaryOf } from './summary.js';

/** The two verdicts of a drill. Generator stalls can make `service` inconclusive, but not `promises` (the guarantees). */
export interface Answers {
  readonly promises: 'kept' | 'broken' | 'not checked';
  readonly service: 'good' | 'bad' | 'not measured';
}

export interface DrillReport extends Omit<Verdict, 'notChecked' | 'uncheckedGoals' | 'violations'> {
  readonly format: 1;
  /** The sentences of the opening paragraph. Absent in reports from earlier releases. */
  readonly summary?: Summary;
  /** The verdict's `uncheckedGoals`, under the name that the manual gives them. Absent in reports from earlier releases. */
  readonly notChecked?: readonly string[];
  /** `at` is the time of the request by this machine's clock, in ISO 8601. */
  readonly violations: readonly (TracedViolation & { readonly at?: string })[];
  /** For each failed removal of test users, what is left and how to remove it. This fails the drill. */
  readonly leftBehind?: readonly string[];
  /** The routes that write, but name no read. The verdict on the guarantees does not cover them. */
  readonly unfollowedRoutes?: readonly string[];
  readonly drill: string;
  readonly about: string;
  readonly outcome: Outcome;
  readonly answers: Answers;
  readonly environment: DrillEnvironment;
  /** Start of the load by this machine's clock, in ISO 8601. Absent in reports from earlier releases. */
  readonly startedAt?: string;
  readonly script: DrillScript;
  readonly load: {
    readonly ratePerS: number;
    readonly arrivals: string;
    readonly seed: number;
    readonly users: number;
    readonly listSize: number;
    /** The checked list, if it is a declared one. */
    readonly list?: string;
    readonly mix: object;
    readonly peakPerS: number | null;
  };
  readonly goals: readonly Judged[];
  readonly bands: readonly FaultBand[];
  /** When the load generator stalled. Absent in reports from earlier releases. */
  readonly stalls?: readonly Period[];
  readonly series: readonly Series[];
  /** Results of other load tools that ran at the same time. */
  readonly others?: readonly OtherLoad[];
}

export interface OtherLoad {
  /** Name of the results file. */
  readonly name: string;
  readonly parts: readonly {
    readonly when: string;
    readonly requests: number;
    readonly failed: number;
    /** Latencies of the successful requests. Null if there were none. */
    readonly p50Ms: number | null;
    readonly p99Ms: number | null;
  }[];
}

/** @param startedAtMs start of the load, in ms since the Unix epoch */
export function reportOf(
  evidence: Evidence,
  verdict: Verdict,
  goals: readonly Judged[],
  environment: DrillEnvironment,
  startedAtMs: number,
): DrillReport {
  const { script, plan, leftBehind = [] } = evidence;
  const { notChecked: _, uncheckedGoals, ...results } = verdict;
  const answers = { ...answersOf(verdict, goals), ...(hasDoneHarm(evidence, verdict) && { service: 'bad' as const }) };
  return {
    format: 1,
    summary: summaryOf(evidence, verdict, answers.promises),
    drill: script.name,
    about: script.about,
    outcome: leftBehind.length > 0 ? 'failed' : outcomeOf(answers),
    answers,
    environment,
    startedAt: new Date(startedAtMs).toISOString(),
    script: withoutArguments(script),
    load: {
      ratePerS: plan.ratePerS,
      arrivals: plan.process,
      seed: plan.seed,
      users: plan.users,
      listSize: plan.listSize,
      ...(plan.list && { list: plan.list.name }),
      mix: plan.mix,
      peakPerS: evidence.peakPerS,
    },
    goals: goals.filter(({ figure }) => !uncheckedGoals.includes(figure)),
    ...results,
    violations: verdict.violations.map((one) => ({
      ...one,
      ...(one.atS !== undefined && { at: new Date(startedAtMs + 1_000 * one.atS).toISOString() }),
    })),
    notChecked: uncheckedGoals,
    leftBehind,
    unfollowedRoutes: Object.entries(plan.routes ?? {}).flatMap(([name, route]) => (isUnfollowed(route) ? name : [])),
    bands: bandsOf(evidence),
    stalls: stallsOf(evidence),
    series: allSeries(evidence),
  };
}

/** These fail a drill whatever else it measured. Errors say nothing about the service if the fault was not the declared one. */
function hasDoneHarm({ notUndone, stopReason, stopCause = 'errors' }: Evidence, { faults = [] }: Verdict): boolean {
  if (notUndone.length > 0 || stopCause === 'alarm') return true;
  return stopReason !== undefined && stopCause === 'errors' && faults.every(({ result }) => result !== 'not observed');
}

/** A violated guarantee always counts. Every other verdict requires a run without coverage gaps. */
function answersOf({ faultsOfTheDrill, figures }: Verdict, goals: readonly Judged[]): Answers {
  const resultsOf = (ofPromises: boolean): string[] =>
    goals.filter(({ figure }) => isPromise(figure) === ofPromises).map(({ result }) => result);
  const [promises, service] = [resultsOf(true), resultsOf(false)];
  const isCovered = faultsOfTheDrill.length === 0;
  return {
    promises: promises.includes('missed')
      ? 'broken'
      : isCovered && hasCheckedOperations(figures) && !promises.includes('open')
        ? 'kept'
        : 'not checked',
    service: isCovered && service.includes('missed') ? 'bad' : isCovered && !service.includes('open') ? 'good' : 'not measured',
  };
}

function outcomeOf({ promises, service }: Answers): Outcome {
  if (promises === 'broken' || service === 'bad') return 'failed';
  return promises === 'kept' && service === 'good' ? 'passed' : 'not measured';
}
