/**
 * Finds the highest rate at which the goals hold: raises the rate until a trial fails, and then bisects. The first failed
 * trial is repeated, because one transient slowdown at a low rate would otherwise decide the result.
 */
import type { Trial } from './trial.js';

/** Rates are whole numbers of requests per second, >= 1. */
export interface SearchPolicy {
  readonly startPerS: number;
  readonly maxPerS: number;
  /** The factor by which the rate grows until a trial fails, > 1. */
  readonly growth: number;
}

export interface SearchResult {
  /** The highest rate at which the goals held, or 0 if there was none. */
  readonly ratePerS: number;
  /**
   * What ended the search. `missed`: the cluster missed a goal at the next higher rate. `stopped`: a safeguard or a violated
   * guarantee. The other values make the result a lower bound. `max-rate`: the goals were met at `--max-rate`. `generator`: a
   * generator was more than 90% busy, or its stalls could explain the missed goal. `unmeasured`: a goal could not be measured.
   */
  readonly limit: Exclude<Trial['result'], 'held'> | 'max-rate';
  readonly reason: string;
  readonly trials: readonly Trial[];
}

/** The search ends when a failed rate is at most this much higher than a rate that held. */
const PRECISION = 1.05;
/** If no trial holds, the rate is halved until it is this fraction of the first rate. */
const LOWEST_SHARE = 1 / 8;

export async function searchRate(policy: SearchPolicy, runTrial: (ratePerS: number) => Promise<Trial>): Promise<SearchResult> {
  const trials: Trial[] = [];
  for (let rate = nextRate(trials, policy); rate !== null; rate = nextRate(trials, policy)) trials.push(await runTrial(rate));
  const { heldPerS: ratePerS, ceiling } = bracketOf(trials);
  return ceiling === undefined
    ? { ratePerS, limit: 'max-rate', reason: 'the search reached --max-rate', trials }
    : { ratePerS, limit: ceiling.result, reason: `at ${ceiling.ratePerS} per second, ${ceiling.reason}`, trials };
}

/** Returns null when the search is over. */
function nextRate(trials: readonly Trial[], { startPerS, maxPerS, growth }: SearchPolicy): number | null {
  const firstPerS = Math.min(startPerS, maxPerS);
  const last = trials.at(-1);
  if (last === undefined) return firstPerS;
  if (last.result === 'stopped' || last.result === 'unmeasured') return null;
  const { heldPerS, failures, ceiling } = bracketOf(trials);
  if (ceiling === undefined) return heldPerS >= maxPerS ? null : Math.min(maxPerS, Math.ceil(heldPerS * growth));
  if (failures === 1) return ceiling.ratePerS;
  const middle = Math.floor((heldPerS + ceiling.ratePerS) / 2);
  const isDone = heldPerS === 0 ? middle < Math.floor(firstPerS * LOWEST_SHARE) : ceiling.ratePerS <= heldPerS * PRECISION;
  return isDone || middle === heldPerS ? null : middle;
}

type Failed = Trial & { readonly result: Exclude<Trial['result'], 'held'> };

/** `ceiling` is the latest trial at the lowest rate that failed and never held. */
function bracketOf(trials: readonly Trial[]): { heldPerS: number; failures: number; ceiling: Failed | undefined } {
  const heldPerS = Math.max(0, ...trials.filter(({ result }) => result === 'held').map(({ ratePerS }) => ratePerS));
  const failed = trials.filter((trial): trial is Failed => trial.ratePerS > heldPerS);
  return { heldPerS, failures: failed.length, ceiling: failed.at(-1) };
}
