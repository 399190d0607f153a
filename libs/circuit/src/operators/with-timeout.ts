/** Limits a caller's wait, by a duration or a deadline, and judges nobody. Also goes around a retry, a hedge or a queue. */
import { TriptychError, assert } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { Observable, Subscription, type MonoTypeOperatorFunction, type Observer, type Subscriber } from 'rxjs';
import { isDuration } from '../circuit-policy.js';

export interface TimeoutPolicy {
  /** From subscription, ms, > 0. */
  readonly timeoutMs: number;
  /** What must happen in time: completion, or the first value (or completion) of an endless stream. */
  readonly until: 'end' | 'first-value';
}

/**
 * Unsubscribing tears the source down. Errors besides the source's: CIRCUIT_TIMEOUT {circuit, timeoutMs}; the source was torn down,
 * but may have taken effect.
 * @param name the error's field `circuit`
 */
export function withTimeout<T>(clock: Clock, name: string, policy: TimeoutPolicy): MonoTypeOperatorFunction<T> {
  const { timeoutMs, until } = policy;
  assert(isDuration(timeoutMs), 'timeoutMs must be between 0 and 2^31 - 1 ms');
  const late = () =>
    new TriptychError('CIRCUIT_TIMEOUT', `${name} took longer than ${timeoutMs} ms`, { circuit: name, timeoutMs });
  return (source$) =>
    new Observable<T>((subscriber) => {
      new CallWithTimeout(subscriber, clock, clock.monotonicMs() + timeoutMs, until, late).begin(source$);
    });
}

/**
 * Ends a call at the deadline it came with. If that has passed already, the source is not subscribed. Unsubscribing tears the
 * source down. Errors besides the source's: DEADLINE_EXCEEDED {lateMs}; the call may have taken effect.
 * @param deadlineMs monotonic (`CallContext.deadlineMs`); Infinity for none
 */
export function withDeadline<T>(clock: Clock, deadlineMs: number): MonoTypeOperatorFunction<T> {
  const late = () => deadlineError(clock.monotonicMs() - deadlineMs);
  return (source$) => {
    if (deadlineMs === Infinity) return source$;
    return new Observable<T>((subscriber) => {
      if (clock.monotonicMs() >= deadlineMs) subscriber.error(late());
      else new CallWithTimeout(subscriber, clock, deadlineMs, 'end', late).begin(source$);
    });
  };
}

/** @param lateMs time since the deadline, ms */
export function deadlineError(lateMs: number): TriptychError {
  return new TriptychError('DEADLINE_EXCEEDED', 'the deadline passed before there was an answer', { lateMs });
}

class CallWithTimeout<T> extends Subscription implements Observer<T> {
  #cancelTimer: Cancel | null = null;
  #answered = false;

  constructor(
    private readonly destination: Subscriber<T>,
    private readonly clock: Clock,
    private readonly dueMs: number,
    private readonly until: TimeoutPolicy['until'],
    private readonly late: () => TriptychError,
  ) {
    super();
    destination.add(this);
  }

  begin(source$: Observable<T>): void {
    source$.subscribe(this);
    // An answer during subscription needs no timer.
    if (this.closed || (this.#answered && this.until === 'first-value')) return;
    const delayMs = Math.max(0, this.dueMs - this.clock.monotonicMs());
    this.#cancelTimer = this.clock.after(delayMs, () => this.#timeOut());
  }

  override unsubscribe(): void {
    this.#stopTimer();
    super.unsubscribe();
  }

  next(value: T): void {
    if (this.closed) return;
    if (!this.#answered) {
      this.#answered = true;
      if (this.until === 'first-value') this.#stopTimer();
    }
    this.destination.next(value);
  }

  error(error: unknown): void {
    if (this.closed) return;
    try {
      this.destination.error(error);
    } finally {
      this.unsubscribe();
    }
  }

  complete(): void {
    if (this.closed) return;
    try {
      this.destination.complete();
    } finally {
      this.unsubscribe();
    }
  }

  #timeOut(): void {
    this.#cancelTimer = null;
    try {
      this.unsubscribe();
    } finally {
      this.destination.error(this.late());
    }
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }
}
