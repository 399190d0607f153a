import { uptime } from 'node:os';
import { Activity } from './activity.js';
import { outsideCallers } from './async-context.js';
import type { Cancel, Clock } from './clock.js';
import { Pauses } from './pauses.js';
import { TaskHeap } from './task-heap.js';

/** The maximum delay of a Node timer (24 days). A timer with a longer delay fires immediately. */
const LONGEST_DELAY_MS = 2 ** 31 - 1;
/** In a busy process, the next task is nearer than this, and setting the timer again would only add work. */
const POSTPONE_MIN_MS = 5;

/** It keeps the real clocks, because fake timers replace the global ones. */
const pauses = new Pauses({
  monotonicMs: performance.now.bind(performance),
  wallMs: Date.now,
  uptimeMs: process.platform === 'linux' ? () => 1_000 * uptime() : null,
});

/**
 * Multiplexes all tasks onto one Node timer. Nearly every task is a timeout that is soon cancelled, and a separate timer for each
 * would cost more than the rest of a small request. Cancelling a task leaves the timer set if another task is due soon after it.
 * If the timer fires and nothing is due, it is set again for the next task.
 */
class SystemTimer {
  readonly setTimeout = globalThis.setTimeout;
  readonly #clearTimeout = globalThis.clearTimeout;
  readonly #performance = globalThis.performance;
  readonly #tasks = new TaskHeap();
  #timer: NodeJS.Timeout | undefined;
  /** -Infinity while tasks are running, so that any tasks they add do not set the timer. */
  #firesAtMs = Infinity;

  after(delayMs: number, run: () => void): Cancel {
    const tasks = this.#tasks;
    const nowMs = pauses.corrected(this.#performance.now());
    const task = tasks.add(nowMs + Math.min(Math.max(0, delayMs), LONGEST_DELAY_MS), run);
    if (task.dueMs < this.#firesAtMs) this.#set(task.dueMs, nowMs);
    return () => {
      tasks.cancel(task);
      if (this.#firesAtMs === -Infinity) return;
      if (tasks.pending === 0) this.#clear();
      else if (task.dueMs === this.#firesAtMs) this.#postpone(tasks.next!.dueMs);
    };
  }

  /** Saves a quiet process the wake-up for a cancelled task, such as the hedge of every read. */
  #postpone(dueMs: number): void {
    if (dueMs - this.#firesAtMs >= POSTPONE_MIN_MS) this.#set(dueMs, pauses.corrected(this.#performance.now()));
  }

  #set(dueMs: number, nowMs: number): void {
    this.#clear();
    this.#firesAtMs = dueMs;
    // Round up, because Node truncates fractional delays and the timer would fire before the task is due.
    const delayMs = Math.min(Math.ceil(Math.max(0, dueMs - nowMs)), LONGEST_DELAY_MS);
    this.#timer = outsideCallers.runInAsyncScope(() => this.setTimeout.call(null, this.#fire, delayMs));
  }

  #clear(): void {
    this.#clearTimeout.call(null, this.#timer);
    this.#firesAtMs = Infinity;
  }

  readonly #fire = (): void => {
    const tasks = this.#tasks;
    const nowMs = pauses.corrected(this.#performance.now());
    this.#firesAtMs = -Infinity;
    try {
      for (let next = tasks.next; next !== undefined && next.dueMs <= nowMs; next = tasks.next) tasks.runNext();
    } finally {
      // Set the timer even if a task threw, because the remaining tasks must still run.
      const { next } = tasks;
      this.#firesAtMs = Infinity;
      if (next !== undefined) this.#set(next.dueMs, pauses.corrected(this.#performance.now()));
    }
  };
}

let timer = new SystemTimer();

const monotonicMs = (): number => pauses.corrected(performance.now());

/** Only a server's entry point starts this tracker. */
const activity: Activity = new Activity({ monotonicMs, after: (delayMs, task) => systemClock.after(delayMs, task) });

/** The system clock and timers. Outside the adapters, no other file uses them directly. */
export const systemClock: Clock & { readonly activity: Activity } = {
  activity,
  wallMs: () => Date.now(),
  monotonicMs,
  after(delayMs: number, task: () => void): Cancel {
    if (Number.isNaN(delayMs)) throw new RangeError('the delay must be a number of milliseconds, not NaN');
    // Tests replace the global timers. Tasks scheduled earlier remain on the previous timer.
    if (timer.setTimeout !== setTimeout) timer = new SystemTimer();
    return timer.after(delayMs, task);
  },
};

/** Makes the system clock stop whenever this process is frozen, until the result is called. For drills. */
export const stopClockInPauses = (): Cancel => pauses.hide(systemClock);
