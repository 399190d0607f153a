/**
 * A process-wide budget for retries and hedges, which bounds the extra load regardless of which dependency is failing. Tokens are
 * earned by a separate operator, so that a call with both a retry and a hedge earns only once.
 */
import { assert } from '@app/contracts';
import { TokenBucket } from '@app/time';
import { Observable, type MonoTypeOperatorFunction } from 'rxjs';
import { assertCounts } from '../circuit-policy.js';

/** Limits retries and hedges to a fraction of the original calls, plus a burst. */
export interface ExtraLoadPolicy {
  /** Extra attempts earned per call, in (0, 1], in steps of a millionth. */
  readonly perCall: number;
  /** Initial and maximum number of saved attempts, >= 1. */
  readonly burst: number;
}

/** For a gateway: allows 10% extra load, plus a burst of 20 attempts after a quiet period. */
export const tenPercentMore: ExtraLoadPolicy = Object.freeze({ perCall: 0.1, burst: 20 });

export type ExtraAttempt = 'retry' | 'hedge';

export interface ExtraLoadStatistics {
  readonly calls: number;
  readonly retries: number;
  readonly hedges: number;
  readonly refused: number;
}

const SMALLEST_SHARE = 1e-6;

export class ExtraLoadBudget {
  readonly #saved: TokenBucket;
  readonly #counts = { calls: 0, retries: 0, hedges: 0, refused: 0 };

  /** @throws InvariantViolation on an invalid policy */
  constructor(readonly policy: ExtraLoadPolicy) {
    const { perCall, burst } = policy;
    assert(perCall >= SMALLEST_SHARE && perCall <= 1, `perCall must be in [0.000001, 1], got ${perCall}`);
    assertCounts({ burst });
    this.#saved = new TokenBucket({ perRequest: perCall, burst });
  }

  /** Call this once per original call, not per attempt. */
  earn(): void {
    this.#counts.calls++;
    this.#saved.earn();
  }

  /** Spends a token on an extra attempt. Returns false if the budget is exhausted. */
  spend(kind: ExtraAttempt): boolean {
    const isPaid = this.#saved.spend();
    if (!isPaid) this.#counts.refused++;
    else if (kind === 'retry') this.#counts.retries++;
    else this.#counts.hedges++;
    return isPaid;
  }

  statistics(): ExtraLoadStatistics {
    return { ...this.#counts };
  }
}

/** Earns tokens once per subscription. Apply it once per chain, outside the retry and the hedge. */
export function earning<T>(budget: ExtraLoadBudget): MonoTypeOperatorFunction<T> {
  return (source$) =>
    new Observable<T>((subscriber) => {
      budget.earn();
      source$.subscribe(subscriber);
    });
}
