/**
 * Tracks the deadlines of many calls with a single timer, set for the earliest deadline. Removing a deadline leaves the timer
 * set, unless calls are rare. If the timer fires and nothing is due, it is set again for the earliest remaining
 * deadline. A separate timer per call would cost five times as much. The drawback of the shared timer is that a deadline can
 * expire up to DEADLINE_TICK_MS late, although never early.
 */
import { afterReading, type Cancel, type Clock, type InFlightEntry, InFlightList, RARE_TIMER_MS } from '@app/time';

export const DEADLINE_TICK_MS = 2;
/** The maximum timer delay (2^31 ms, 24 days). A deadline further away is treated as no deadline. */
export const FURTHEST_DEADLINE_MS = 2_147_483_647;

export interface Expiring {
  /** Monotonic time in ms. Must not change while the entry is queued. */
  readonly deadlineMs: number;
  /** Managed by the queue. */
  queued?: InFlightEntry<Expiring> | undefined;
  expire(): void;
}

const NO_TIMER = Infinity;

const tickOf = (deadlineMs: number): number => Math.ceil(deadlineMs / DEADLINE_TICK_MS) * DEADLINE_TICK_MS;

export class DeadlineQueue {
  readonly #entries = new InFlightList<Expiring>();
  /** When the timer fires, rounded up to a whole tick. No entry is due in an earlier tick. */
  #firesAtMs = NO_TIMER;
  #cancelTimer: Cancel = () => {};
  #isClosing = false;
  #setAtMs = -Infinity;
  #isRare = false;
  /** Postponing scans the queue, so it happens only once for each rare timer. */
  #mayPostpone = false;

  constructor(private readonly clock: Clock) {}

  /** Calls `expire` once after the deadline, unless the entry is removed first. */
  add(entry: Expiring, nowMs: number): void {
    if (!(entry.deadlineMs - nowMs < FURTHEST_DEADLINE_MS)) return;
    entry.queued = this.#entries.add(entry);
    if (entry.deadlineMs < this.#firesAtMs - DEADLINE_TICK_MS) this.#setTimer(entry.deadlineMs, nowMs);
  }

  remove(entry: Expiring): void {
    if (entry.queued === undefined || !this.#entries.remove(entry.queued)) return;
    if (this.#isClosing || this.#isRare) this.#stopIfEmpty();
    if (this.#mayPostpone && tickOf(entry.deadlineMs) === this.#firesAtMs) this.#postpone();
  }

  /** Makes the queue cancel its timer as soon as it is empty. */
  close(): void {
    this.#isClosing = true;
    this.#stopIfEmpty();
  }

  #stopIfEmpty(): void {
    if (this.#entries.oldest !== undefined) return;
    this.#cancelTimer();
    this.#firesAtMs = NO_TIMER;
  }

  /** Moves the timer to the earliest deadline, because a waiting call keeps the queue from ever being empty. */
  #postpone(): void {
    const nowMs = this.clock.monotonicMs();
    this.#mayPostpone = false;
    // After a stall, the overdue timer gives the other responses time to be read.
    if (nowMs >= this.#firesAtMs) return;
    let earliestMs = NO_TIMER;
    for (const { deadlineMs } of this.#entries.values()) earliestMs = Math.min(earliestMs, deadlineMs);
    this.#moveTimer(earliestMs, nowMs);
  }

  #setTimer(deadlineMs: number, nowMs: number): void {
    this.#isRare = this.#mayPostpone = nowMs - this.#setAtMs >= RARE_TIMER_MS;
    this.#setAtMs = nowMs;
    this.#moveTimer(deadlineMs, nowMs);
  }

  #moveTimer(deadlineMs: number, nowMs: number): void {
    this.#cancelTimer();
    this.#firesAtMs = tickOf(deadlineMs);
    this.#cancelTimer = afterReading(this.clock, nowMs, Math.max(0, this.#firesAtMs - nowMs), this.#fire);
  }

  readonly #fire = (): void => {
    const due: Expiring[] = [];
    let earliestMs = NO_TIMER;
    for (const entry of this.#entries.values()) {
      if (entry.deadlineMs <= this.#firesAtMs) due.push(entry);
      else if (entry.deadlineMs < earliestMs) earliestMs = entry.deadlineMs;
    }
    this.#firesAtMs = NO_TIMER;
    if (earliestMs < NO_TIMER) this.#setTimer(earliestMs, this.clock.monotonicMs());
    // Expiring one entry may remove others.
    for (const entry of due) {
      if (!entry.queued!.isListed) continue;
      this.remove(entry);
      entry.expire();
    }
  };
}
