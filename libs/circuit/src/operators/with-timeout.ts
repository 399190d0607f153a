/**
 * Limits how long a caller waits. The timeout does not count against any circuit, and can also wrap a retry, a hedge or a queue.
 */
import { TriptychError, assert } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { Observable, type MonoTypeOperatorFunction, type Observer, type Subscriber } from 'rxjs';
import { isDuration } from '../circuit-policy.js';
import { ForwardingObserver } from '../forwarding-observer.js';

export interface TimeoutPolicy {
  /** Counted from subscription, in ms, > 0. */
  readonly timeoutMs: number;
  /**
   * What must happen in time. With 'end', the source must complete. With 'first-value', which suits endless streams, it must emit
   * a value or complete.
   */
  readonly until: 'end' | 'first-value';
}

/**
 * Unsubscribing tears down the source. On timeout, tears down the source and fails with CIRCUIT_TIMEOUT {circuit, timeoutMs}. The
 * call may still have taken effect.
 * @param name the value of the error's `circuit` field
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
 * Fails with DEADLINE_EXCEEDED {lateMs} at the deadline, although the call may still have taken effect. If the deadline has
 * already passed, the source is not subscribed. Unsubscribing tears down the source.
 * @param deadlineMs monotonic time (`CallContext.deadlineMs`), or Infinity for no deadline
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
  return new TriptychError('DEADLINE_EXCEEDED', 'the deadline passed before a response arrived', { lateMs });
}

class CallWithTimeout<T> extends ForwardingObserver<T> implements Observer<T> {
  #cancelTimer: Cancel | null = null;
  #answered = false;

  constructor(
    protected readonly destination: Subscriber<T>,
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
    // A synchronous result needs no timer.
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
