/**
 * Lets a process sleep between its polls. Waking up and sending a message cost far more than most of the checks that a process
 * repeats, so its polls run together: on a tick every half second, or, in an idle process, in one round every few seconds. Any work
 * ends the idleness.
 *
 * A poll is a timer that can run early or late without breaking a guarantee. Deadlines, leases and witness reports use the clock
 * directly.
 */
import { outsideCallers } from './async-context.js';
import type { Cancel, Clock, ProcessActivity } from './clock.js';
import { afterNoticing } from './stalls.js';

export const TICK_MS = 500;
/** A timer that is set at most this often is cheaper to cancel than to let fire for nothing. */
export const RARE_TIMER_MS = 100;
const IDLE_ROUND_MS = 5_000;
/** A process is idle after this many rounds without work: 30 s. */
const QUIET_ROUNDS = 6;

interface Poll {
  readonly dueMs: number;
  readonly idleDueMs: number;
  readonly task: (stoodStillMs: number) => void;
  cancelTimer: Cancel | null;
}

/** A process that has not called `start` has no ticks, and is never idle. */
export class Activity implements ProcessActivity {
  isIdle = false;
  #quietRounds = 0;
  #firstTickMs: number | null = null;
  readonly #postponed = new Set<Poll>();
  readonly #onIdle = new Set<() => void>();

  constructor(private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>) {}

  start(): Cancel {
    let cancel: Cancel;
    this.#firstTickMs = this.clock.monotonicMs();
    const wait = (): void => {
      cancel = afterNoticing(this.clock, this.toTick(IDLE_ROUND_MS), (stoodStillMs) => {
        wait();
        this.#round(stoodStillMs);
      });
    };
    wait();
    return () => {
      cancel();
      this.#firstTickMs = null;
      this.note();
    };
  }

  note(): void {
    this.#quietRounds = 0;
    if (!this.isIdle) return;
    this.isIdle = false;
    // The polls repeat forever, and do not belong to the request that woke the process.
    outsideCallers.runInAsyncScope(() => {
      for (const poll of this.#postponed) this.#setTimer(poll, Math.max(0, poll.dueMs - this.clock.monotonicMs()));
    });
    this.#postponed.clear();
  }

  onIdle(task: () => void): Cancel {
    this.#onIdle.add(task);
    return () => void this.#onIdle.delete(task);
  }

  toTick(delayMs: number): number {
    if (this.#firstTickMs === null || delayMs < TICK_MS) return delayMs;
    const elapsedMs = this.clock.monotonicMs() - this.#firstTickMs;
    return Math.round((elapsedMs + delayMs) / TICK_MS) * TICK_MS - elapsedMs;
  }

  poll(delayMs: number, idleDelayMs: number, task: (stoodStillMs: number) => void): Cancel {
    const nowMs = this.clock.monotonicMs();
    const poll: Poll = { dueMs: nowMs + delayMs, idleDueMs: nowMs + idleDelayMs - IDLE_ROUND_MS / 2, task, cancelTimer: null };
    if (this.isIdle) this.#postponed.add(poll);
    else this.#setTimer(poll, delayMs);
    return () => {
      poll.cancelTimer?.();
      this.#postponed.delete(poll);
    };
  }

  #setTimer(poll: Poll, delayMs: number): void {
    poll.cancelTimer = afterNoticing(this.clock, this.toTick(delayMs), poll.task);
  }

  #round(stoodStillMs: number): void {
    if (!this.isIdle) {
      this.isIdle = ++this.#quietRounds > QUIET_ROUNDS;
      if (this.isIdle) for (const task of [...this.#onIdle]) task();
      return;
    }
    const nowMs = this.clock.monotonicMs();
    // A task can cancel another, or wake the process. The other polls are then no longer postponed.
    for (const poll of [...this.#postponed])
      if (poll.dueMs <= nowMs && poll.idleDueMs <= nowMs && this.#postponed.delete(poll)) poll.task(stoodStillMs);
  }
}

/**
 * Returns the timers for a poll. They fire on the nearest tick, or wait for a round while the process is idle.
 * @param idleDelayMs the interval of an idle process. Default: every round.
 */
export function pollTimers(clock: Pick<Clock, 'after' | 'activity'>, idleDelayMs = 0): Pick<Clock, 'after'> {
  const { activity } = clock;
  return activity === undefined ? clock : { after: (delayMs, task) => activity.poll(delayMs, idleDelayMs, () => task()) };
}
