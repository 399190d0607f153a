/**
 * Schedules requests independently of responses (an open loop). In a closed loop, each request waits for the previous response,
 * so a slow system receives less load and the delayed requests go unmeasured (Gil Tene's "coordinated omission"). Latency is
 * counted from when a request was due, not from when it was sent.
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
  /** Requests per second, > 0. */
  readonly ratePerS: number;
  readonly durationMs: number;
  readonly steps?: readonly RateStep[];
}

/** Yields the due times in ascending order, in ms from the start of the run. */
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
