/**
 * Decides when requests are due, independently of any answer: an open loop. In a closed loop the next request waits for the last
 * answer, so a slow system gets less load, and the requests that would have had to wait are missing from the figures (Gil Tene's
 * coordinated omission). Latency counts from the time a request was due, whenever it was sent.
 */
import type { Random } from '@app/time';

export type ArrivalProcess = 'poisson' | 'uniform';

/** Multiplies the rate by `factor` while it lasts. Overlapping steps multiply. */
export interface RateStep {
  readonly fromMs: number;
  readonly toMs: number;
  readonly factor: number;
}

export interface ArrivalPlan {
  readonly process: ArrivalProcess;
  /** Requests a second, > 0. */
  readonly ratePerS: number;
  readonly durationMs: number;
  readonly steps?: readonly RateStep[];
}

/** Times at which requests are due, ms from the start of the run, ascending. */
export function* arrivals({ process, ratePerS, durationMs, steps = [] }: ArrivalPlan, random: Random): Generator<number> {
  let atMs = 0;
  for (;;) {
    const factor = steps.reduce(
      (product, step) => (step.fromMs <= atMs && atMs < step.toMs ? product * step.factor : product),
      1,
    );
    const meanMs = 1_000 / (ratePerS * factor);
    atMs += process === 'uniform' ? meanMs : -Math.log(1 - random.fraction()) * meanMs;
    if (atMs >= durationMs) return;
    yield atMs;
  }
}
