/**
 * Limits concurrent calls. A short FIFO queue absorbs bursts that last a few milliseconds, such as the lookups of one page. A
 * finished call is torn down before the next one begins, so the number of live calls never exceeds the number of slots.
 */
import { ContextObservable, subscribeInContext } from '@app/caller-context';
import { TriptychError, assert } from '@app/contracts';
import type { Clock } from '@app/time';
import { type Observable, Subscription, type MonoTypeOperatorFunction, type Observer, type Subscriber } from 'rxjs';
import { assertCounts, assertDurations, isCount } from '../circuit-policy.js';
import { TimeoutQueue, type TimedCall } from '../timeout-queue.js';

/** Limits how many calls a `Bulkhead` runs at once, and how many callers may wait and for how long. */
export interface BulkheadPolicy {
  /** Maximum concurrent calls (slots), >= 1. If it exceeds the inner circuit's capacity, the circuit rejects calls first. */
  readonly capacity: number;
  /** Maximum number of callers that wait for a slot, >= 0. */
  readonly queueLength: number;
  /** Maximum wait for a slot, in ms, > 0. Keep it well below the callers' deadlines. */
  readonly queueWaitMs: number;
}

/** For one dependency of a gateway. It absorbs the burst of a page's lookups, and rejects callers that would wait too long. */
export const shortLine: BulkheadPolicy = Object.freeze({ capacity: 64, queueLength: 128, queueWaitMs: 50 });

export interface BulkheadStatistics {
  readonly inFlight: number;
  readonly waiting: number;
  /** Cumulative number of callers that were rejected because the queue was full or the wait was too long. */
  readonly refused: number;
}

export class Bulkhead {
  readonly queue: TimeoutQueue;
  #inFlight = 0;
  #waiting = 0;
  #refused = 0;
  #isAdmitting = false;

  /** @throws InvariantViolation on an invalid policy */
  constructor(
    readonly name: string,
    readonly policy: BulkheadPolicy,
    private readonly clock: Clock,
  ) {
    const { capacity, queueLength, queueWaitMs } = policy;
    assertCounts({ capacity });
    assert(queueLength === 0 || isCount(queueLength), `queueLength must be an integer of 0 or more, got ${queueLength}`);
    assertDurations({ queueWaitMs });
    this.queue = new TimeoutQueue(clock);
  }

  /**
   * Subscribes to `call$` once a slot is free. Cold; unsubscribing tears down the call or removes it from the queue. Fails with
   * CIRCUIT_SATURATED {circuit, capacity, waiting}, without subscribing to `call$`, if no slot is free in time.
   */
  protect<T>(call$: Observable<T>): Observable<T> {
    return new ContextObservable<T>((subscriber) => this.#enter(new QueuedCall(subscriber, this, call$)));
  }

  statistics(): BulkheadStatistics {
    return { inFlight: this.#inFlight, waiting: this.#waiting, refused: this.#refused };
  }

  release(call: QueuedCall<unknown>): void {
    if (call.state === 'waiting') {
      this.#waiting--;
      this.queue.remove(call);
    } else if (call.state === 'running') {
      this.#inFlight--;
      this.#admitWaiting();
    }
  }

  refuse(call: QueuedCall<unknown>): void {
    this.#refused++;
    const { name, policy } = this;
    const message = `all ${policy.capacity} slots of ${name} are in use`;
    call.error(
      new TriptychError('CIRCUIT_SATURATED', message, { circuit: name, capacity: policy.capacity, waiting: this.#waiting }),
    );
  }

  #enter(call: QueuedCall<unknown>): void {
    if (call.closed) return;
    if (this.#inFlight < this.policy.capacity && this.#waiting === 0) this.#admit(call);
    else if (this.#waiting < this.policy.queueLength) this.#queue(call);
    else this.refuse(call);
  }

  #queue(call: QueuedCall<unknown>): void {
    this.#waiting++;
    call.state = 'waiting';
    call.dueMs = this.clock.monotonicMs() + this.policy.queueWaitMs;
    this.queue.add(call);
    this.queue.startTimer();
  }

  #admit(call: QueuedCall<unknown>): void {
    this.#inFlight++;
    call.begin();
  }

  /**
   * Fills free slots from the queue. A call that ends synchronously re-enters this method. The nested invocation then returns
   * immediately, and the outer loop continues.
   */
  #admitWaiting(): void {
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      for (let next = this.queue.oldest; next !== null && this.#inFlight < this.policy.capacity; next = this.queue.oldest) {
        this.#waiting--;
        this.queue.remove(next);
        next.asyncContext!.runInAsyncScope(() => this.#admit(next as QueuedCall<unknown>));
      }
    } finally {
      this.#isAdmitting = false;
    }
  }
}

/** The operator form of `Bulkhead.protect`. */
export function throughBulkhead<T>(bulkhead: Bulkhead): MonoTypeOperatorFunction<T> {
  return (call$) => bulkhead.protect(call$);
}

class QueuedCall<T> extends Subscription implements Observer<T>, TimedCall {
  state: 'new' | 'waiting' | 'running' = 'new';
  dueMs = 0;
  older: TimedCall | null = null;
  younger: TimedCall | null = null;

  constructor(
    private readonly destination: Subscriber<T>,
    private readonly bulkhead: Bulkhead,
    private readonly call$: Observable<T>,
  ) {
    super();
    destination.add(this);
  }

  begin(): void {
    this.state = 'running';
    subscribeInContext(this.call$, this);
  }

  override unsubscribe(): void {
    if (this.closed) return;
    try {
      super.unsubscribe();
    } finally {
      this.bulkhead.release(this as QueuedCall<unknown>);
    }
  }

  timeOut(): void {
    this.bulkhead.refuse(this as QueuedCall<unknown>);
  }

  next(value: T): void {
    if (!this.closed) this.destination.next(value);
  }

  error(error: unknown): void {
    if (this.closed) return;
    this.#end((destination) => destination.error(error));
  }

  complete(): void {
    if (this.closed) return;
    this.#end((destination) => destination.complete());
  }

  #end(notify: (destination: Subscriber<T>) => void): void {
    try {
      this.unsubscribe();
    } finally {
      notify(this.destination);
    }
  }
}
