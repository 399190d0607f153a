/**
 * Tracks the timeouts of many calls with a single timer. All calls have the same timeout, so they expire in the order in which
 * they began. The queue is a linked list with a timer for its head, and a call that ends in time does not touch the timer.
 *
 * A timer per call would cost up to 0.7 us to set and clear, which is more than all the other work that a circuit does per call.
 * The drawback of a shared timer is that it can outlive the last call by up to one timeout. While calls are rare, that wake-up would
 * cost more than the sharing saves, so the last call cancels the timer.
 */
import {
  afterReading,
  type AsyncContext,
  type Cancel,
  captureAsyncContext,
  type Clock,
  outsideCallers,
  RARE_TIMER_MS,
} from '@app/time';

/** A running or waiting call. Only the queue may change the links and the context. */
export interface TimedCall {
  /** Monotonic time of expiry. */
  readonly dueMs: number;
  older: TimedCall | null;
  younger: TimedCall | null;
  /** The async context in which the call was added, and in which it times out. */
  asyncContext?: AsyncContext;
  timeOut(): void;
}

export class TimeoutQueue {
  readonly #clock: Clock;
  oldest: TimedCall | null = null;
  youngest: TimedCall | null = null;
  #cancelTimer: Cancel | null = null;
  #closing = false;
  #startedAtMs = -Infinity;
  #isRare = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Appends a call, which must not be due before those already here. Call `startTimer` afterwards. */
  add(call: TimedCall): void {
    call.asyncContext = captureAsyncContext();
    call.older = this.youngest;
    if (this.youngest === null) this.oldest = call;
    else this.youngest.younger = call;
    this.youngest = call;
  }

  /** Removes a call from the queue. Each added call must be removed exactly once. */
  remove(call: TimedCall): void {
    if (call.older === null) this.oldest = call.younger;
    else call.older.younger = call.younger;
    if (call.younger === null) this.youngest = call.older;
    else call.younger.older = call.older;
    call.older = call.younger = null;
    if ((this.#closing || this.#isRare) && this.oldest === null) this.#stopTimer();
  }

  startTimer(): void {
    if (this.oldest === null || this.#cancelTimer !== null) return;
    const nowMs = this.#clock.monotonicMs();
    this.#isRare = nowMs - this.#startedAtMs >= RARE_TIMER_MS;
    this.#startedAtMs = nowMs;
    // `afterReading` lets pending input be read first, so that a stall of this process is not blamed on the dependency.
    const delayMs = Math.max(0, this.oldest.dueMs - nowMs);
    this.#cancelTimer = outsideCallers.runInAsyncScope(afterReading, null, this.#clock, nowMs, delayMs, () => this.#run());
  }

  /** Ensures that the timer is cancelled as soon as the queue is empty. */
  close(): void {
    this.#closing = true;
    if (this.oldest === null) this.#stopTimer();
  }

  #run(): void {
    this.#cancelTimer = null;
    const nowMs = this.#clock.monotonicMs();
    try {
      for (let call = this.oldest; call !== null && call.dueMs <= nowMs; call = this.oldest)
        call.asyncContext!.runInAsyncScope(() => call.timeOut());
    } finally {
      // If a teardown throws, the other calls still need their timeout.
      this.startTimer();
    }
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }
}
