import type { Cancel, Clock } from './clock.js';
import { TaskHeap } from './task-heap.js';

/**
 * A virtual clock. Time stands still until a test or simulation advances it, which runs all due tasks in order. `at(skew)` gives
 * each simulated node its own, possibly skewed, wall clock on the same timeline.
 */
export class SimClock implements Clock {
  #nowMs = 0;
  readonly #tasks = new TaskHeap();

  /** @param epochMs the wall time at virtual time 0, as Unix time in ms */
  constructor(readonly epochMs = 1_700_000_000_000) {}

  /** Number of tasks that have neither run nor been cancelled. Leak tests check this. */
  get pending(): number {
    return this.#tasks.pending;
  }

  wallMs(): number {
    return Math.floor(this.epochMs + this.#nowMs);
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  after(delayMs: number, task: () => void): Cancel {
    if (Number.isNaN(delayMs)) throw new RangeError('the delay must be a number of milliseconds, not NaN');
    const entry = this.#tasks.add(this.#nowMs + Math.max(0, delayMs), task);
    return () => this.#tasks.cancel(entry);
  }

  /** Returns a clock on the same timeline whose wall time is offset by `skewMs`, which is called on each reading. */
  at(skewMs: () => number): Clock {
    return {
      wallMs: () => Math.floor(this.wallMs() + skewMs()),
      monotonicMs: () => this.#nowMs,
      after: (delayMs, task) => this.after(delayMs, task),
    };
  }

  /** Advances time to the next task and runs it. Returns false if no task is due by `untilMs`. */
  step(untilMs = Infinity): boolean {
    const next = this.#tasks.next;
    if (next === undefined || next.dueMs > untilMs) return false;
    this.#nowMs = Math.max(this.#nowMs, next.dueMs);
    this.#tasks.runNext();
    return true;
  }

  advance(durationMs: number): void {
    const untilMs = this.#nowMs + durationMs;
    while (this.step(untilMs));
    this.#nowMs = untilMs;
  }

  /** Runs tasks until `condition` holds. Returns false if `withinMs` elapses or the tasks run out first. */
  runUntil(condition: () => boolean, withinMs: number): boolean {
    const untilMs = this.#nowMs + withinMs;
    while (!condition()) {
      if (!this.step(untilMs)) {
        this.#nowMs = untilMs;
        return condition();
      }
    }
    return true;
  }
}
