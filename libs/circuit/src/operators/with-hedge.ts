/**
 * Starts a second attempt if the first is slow, which cuts the tail latency that one slow instance causes (Dean and Barroso, "The
 * Tail at Scale", CACM 2013). Each hedge needs a token (extra-load-budget.ts); otherwise, hedges would double the load when all
 * instances are slow.
 *
 * The first attempt to emit a value wins. If one attempt fails, the other may still succeed. Both reach the dependency, so the
 * call must be idempotent.
 */
import { assert } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { Observable, type MonoTypeOperatorFunction, type Subscriber } from 'rxjs';
import { isDuration } from '../circuit-policy.js';
import { Attempt, type AttemptListener } from './attempt.js';
import { keepDoubt } from './error-reading.js';
import type { ExtraLoadBudget } from './extra-load-budget.js';

/** Sets how long `withHedge` waits for a slow call before it starts a second attempt. */
export interface HedgePolicy {
  /**
   * Time to wait for the first value before hedging, in ms, > 0. Use about the 95th percentile, so that one call in twenty is
   * hedged. A function is evaluated once per call; if it returns an invalid duration, the call is not hedged.
   */
  readonly delayMs: number | (() => number);
}

/**
 * For reads that take a few milliseconds. Nearly all such reads finish before this delay, which is still well within a 300 ms
 * deadline.
 */
export const lateHedge: HedgePolicy = Object.freeze({ delayMs: 50 });

export interface HedgePorts {
  readonly clock: Clock;
  readonly budget: ExtraLoadBudget;
}

/**
 * Subscribes to the source, and subscribes again if the first attempt is slow and the budget allows it. Unsubscribing tears down
 * both attempts. If all attempts fail, the later error is reported, unless only the earlier attempt may have taken effect.
 */
export function withHedge<T>(policy: HedgePolicy, ports: HedgePorts): MonoTypeOperatorFunction<T> {
  assert(
    typeof policy.delayMs === 'function' || isDuration(policy.delayMs),
    'the delay of a hedge must be between 0 and 2^31 - 1 ms',
  );
  // Only a timer uses the budget, and an error there would end the process.
  assert(typeof ports.budget?.spend === 'function', 'a hedge needs a budget');
  return (source$) => new Observable<T>((subscriber) => new HedgedCall(subscriber, source$, policy, ports).begin());
}

class HedgedCall<T> implements AttemptListener<T> {
  /** Attempts in flight, none with a value yet. */
  readonly #racing: Attempt<T>[] = [];
  #isDecided = false;
  #failed = false;
  #error: unknown;
  #cancelTimer: Cancel | null = null;

  constructor(
    private readonly subscriber: Subscriber<T>,
    private readonly source$: Observable<T>,
    private readonly policy: HedgePolicy,
    private readonly ports: HedgePorts,
  ) {}

  begin(): void {
    const { delayMs } = this.policy;
    this.#race();
    if (this.#isDecided || this.subscriber.closed) return;
    const lateAfterMs = typeof delayMs === 'number' ? delayMs : delayMs();
    if (!isDuration(lateAfterMs)) return;
    this.#cancelTimer = this.ports.clock.after(lateAfterMs, () => this.#hedge());
    this.subscriber.add(() => this.#stopTimer());
  }

  onValue(value: T, attempt: Attempt<T>): void {
    try {
      if (!this.#isDecided) this.#decide(attempt);
    } finally {
      this.subscriber.next(value);
    }
  }

  onError(error: unknown, attempt: Attempt<T>): void {
    if (this.#isDecided) {
      this.subscriber.error(error);
      return;
    }
    this.#error = this.#failed ? keepDoubt(this.#error, error) : error;
    this.#failed = true;
    this.#racing.splice(this.#racing.indexOf(attempt), 1);
    if (this.#racing.length > 0) return;
    this.#isDecided = true;
    this.#stopTimer();
    this.subscriber.error(this.#error);
  }

  onComplete(attempt: Attempt<T>): void {
    try {
      if (!this.#isDecided) this.#decide(attempt);
    } finally {
      this.subscriber.complete();
    }
  }

  #race(): void {
    const attempt = new Attempt(this);
    this.#racing.push(attempt);
    attempt.begin(this.source$, this.subscriber);
  }

  #hedge(): void {
    this.#cancelTimer = null;
    if (this.ports.budget.spend('hedge')) this.#race();
  }

  #decide(winner: Attempt<T>): void {
    this.#isDecided = true;
    this.#stopTimer();
    for (const attempt of this.#racing) if (attempt !== winner) attempt.unsubscribe();
    this.#racing.length = 0;
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }
}
