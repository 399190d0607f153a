/**
 * Retries a failed call with exponential backoff, if that is safe and both the deadline and the extra-load budget allow it. A
 * stream is not retried after its first value. The RxJS `retry` is not used, because it waits on the system clock.
 */
import { assert } from '@app/contracts';
import { backoffMs, type Clock, type Random } from '@app/time';
import { Observable, type MonoTypeOperatorFunction, type Subscriber } from 'rxjs';
import { isCount, isDuration } from '../circuit-policy.js';
import { Attempt, type AttemptListener } from './attempt.js';
import { isTransient, keepDoubt, mayHaveApplied } from './error-reading.js';
import type { ExtraLoadBudget } from './extra-load-budget.js';

/** Sets how many attempts `withRetry` makes, the backoff between them, and which errors it retries. */
export interface RetryPolicy {
  /** Maximum number of attempts, including the first, >= 1. */
  readonly attemptsMax: number;
  /** Maximum delay before the second attempt, in ms, > 0. It doubles for each further attempt. */
  readonly backoffMs: number;
  /** Upper bound of the delay, in ms, >= backoffMs. */
  readonly backoffMaxMs: number;
  /** Whether a retry may help; `isTransient` by default. If it throws, there is no retry. */
  readonly judge?: (error: unknown) => boolean;
}

/** For reads within a request of about 300 ms. Longer backoff is left to the client. */
export const briefRetry: RetryPolicy = Object.freeze({ attemptsMax: 3, backoffMs: 20, backoffMaxMs: 80 });

export interface RetryTerms {
  /** Whether the call is safe to repeat. If false, the call is retried only if it is known to have had no effect. */
  readonly idempotent: boolean;
  /** Monotonic time in ms, or Infinity for no deadline. */
  readonly deadlineMs: number;
}

export interface RetryPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly budget: ExtraLoadBudget;
}

/**
 * Each attempt subscribes to the source after the previous one has been torn down. Unsubscribing cancels the current attempt or
 * delay. The last error is reported, unless an earlier attempt may have taken effect and the last one did not.
 */
export function withRetry<T>(policy: RetryPolicy, options: RetryTerms, ports: RetryPorts): MonoTypeOperatorFunction<T> {
  const isValid = isCount(policy.attemptsMax) && isDuration(policy.backoffMs) && policy.backoffMaxMs >= policy.backoffMs;
  assert(isValid, 'a retry policy needs attemptsMax >= 1 and 0 < backoffMs <= backoffMaxMs');
  return (source$) => new Observable<T>((subscriber) => new RetriedCall(subscriber, source$, policy, options, ports).begin());
}

export interface FailedAttempt extends RetryTerms {
  /** Starts at 1. */
  readonly attempt: number;
  readonly error: unknown;
  readonly nowMs: number;
}

/**
 * Returns the delay before the next attempt, in ms, or null to give up.
 * @param draw a random number in [0, 1)
 */
export function retryWaitMs(failed: FailedAttempt, policy: RetryPolicy, draw: number): number | null {
  const { attempt, error, idempotent, nowMs, deadlineMs } = failed;
  if (attempt >= policy.attemptsMax || !(policy.judge ?? isTransient)(error)) return null;
  if (!idempotent && mayHaveApplied(error)) return null;
  const waitMs = backoffMs(attempt, policy.backoffMs, policy.backoffMaxMs, draw);
  return nowMs + waitMs < deadlineMs ? waitMs : null;
}

class RetriedCall<T> implements AttemptListener<T> {
  #attempts = 0;
  #answered = false;
  #error: unknown;

  constructor(
    private readonly subscriber: Subscriber<T>,
    private readonly source$: Observable<T>,
    private readonly policy: RetryPolicy,
    private readonly options: RetryTerms,
    private readonly ports: RetryPorts,
  ) {}

  begin(): void {
    this.#attempts++;
    new Attempt(this).begin(this.source$, this.subscriber);
  }

  onValue(value: T): void {
    this.#answered = true;
    this.subscriber.next(value);
  }

  onError(error: unknown): void {
    this.#error = this.#attempts === 1 ? error : keepDoubt(this.#error, error);
    const waitMs = this.#answered ? null : this.#waitMs(error);
    if (waitMs === null || !this.ports.budget.spend('retry')) {
      this.subscriber.error(this.#error);
      return;
    }
    this.subscriber.add(this.ports.clock.after(waitMs, () => this.begin()));
  }

  onComplete(): void {
    this.subscriber.complete();
  }

  #waitMs(error: unknown): number | null {
    const { clock, random } = this.ports;
    const failed = { ...this.options, attempt: this.#attempts, error, nowMs: clock.monotonicMs() };
    try {
      return retryWaitMs(failed, this.policy, random.fraction());
    } catch {
      return null;
    }
  }
}
