/**
 * Decides who is served under overload. Permits are bounded by an adaptive limit (concurrency-limit.ts), and each priority has a
 * waiting line. A line absorbs bursts, but a line that stands for long only makes every answer late. So a caller may wait long in a
 * line that has just formed, but only briefly in one that stands ("controlled delay"). Lines are also bounded in length, and
 * callers whose deadline has passed are dropped.
 *
 * Higher priorities go first, but of every `lowerEvery` permits given out while a lower line waits, one goes to the next lower
 * line. So the first line cannot starve the second; the first two together can starve the third.
 *
 * First come, first served, except in a standing line, which serves the youngest and lets the old ones time out. This serves just
 * as many, but most of them without a wait: in simulation at twice the capacity, the median was 27 ms instead of 125.
 *
 * Sources: Nichols and Jacobson, Controlling Queue Delay (ACM Queue 2012); Maurer, Fail at Scale (ACM Queue 2015).
 */
import { assert } from '@app/contracts';
import type { Clock } from '@app/time';
import { isCount, isDuration } from '../circuit-policy.js';
import { TimeoutQueue, type TimedCall } from '../timeout-queue.js';
import { ConcurrencyLimit, type LimitPolicy } from './concurrency-limit.js';

/** Highest first. */
export const ADMISSION_PRIORITIES = ['write', 'read', 'prefetch'] as const;
export type AdmissionPriority = (typeof ADMISSION_PRIORITIES)[number];

export interface LinePolicy {
  /** Callers who may wait, a count >= 0. */
  readonly length: number;
  /** Callers who may wait in a standing line, at most `length`. More would only time out, and refusing them at once is cheaper. */
  readonly standingLength: number;
  /** Longest wait, ms, in a line that formed no longer ago than this. */
  readonly burstWaitMs: number;
  /** Longest wait, ms, in a standing line; at most `burstWaitMs`. A line that was empty for this long no longer stands. */
  readonly standingWaitMs: number;
}

export interface AdmissionPolicy {
  readonly limit: LimitPolicy;
  readonly lines: Readonly<Record<AdmissionPriority, LinePolicy>>;
  /** Of this many permits given to a line, one goes to the next lower line, a count >= 2. */
  readonly lowerEvery: number;
}

/** `line-full` at once, `waited` too long, or `deadline` passed. */
export type AdmissionRefusal = 'line-full' | 'waited' | 'deadline';

/** `served`; `declined`: its latency says nothing about load; `dropped`: no time or capacity further back; `left`: by the caller. */
export type VisitEnd = 'served' | 'declined' | 'dropped' | 'left';

export interface LineState {
  readonly waiting: number;
  readonly admitted: number;
  readonly refused: Readonly<Record<AdmissionRefusal, number>>;
}

export interface AdmissionState {
  readonly limit: number;
  readonly baselineMs: number | null;
  readonly inFlight: number;
  readonly lines: Readonly<Record<AdmissionPriority, LineState>>;
}

export class AdmissionQueue {
  readonly #limit: ConcurrencyLimit;
  readonly #lines: readonly Line[];
  readonly #lineOf: Readonly<Record<AdmissionPriority, Line>>;
  #inFlight = 0;
  #admittedPastLower = 0;
  #isAdmitting = false;

  /** @throws InvariantViolation on an invalid policy */
  constructor(
    private readonly policy: AdmissionPolicy,
    readonly clock: Clock,
  ) {
    assert(
      isCount(policy.lowerEvery) && policy.lowerEvery >= 2,
      `lowerEvery must be an integer of at least 2, is ${policy.lowerEvery}`,
    );
    this.#limit = new ConcurrencyLimit(policy.limit, clock);
    const line = (priority: AdmissionPriority): Line => new Line(policy.lines[priority], clock);
    this.#lineOf = { write: line('write'), read: line('read'), prefetch: line('prefetch') };
    this.#lines = ADMISSION_PRIORITIES.map((priority) => this.#lineOf[priority]);
  }

  /** Whether a caller who came now would be refused at once. Lets the gateway refuse before it spends anything on a request. */
  isFull(priority: AdmissionPriority): boolean {
    const line = this.#lineOf[priority];
    return !this.#isFreeFor(line) && line.isFull(this.clock.monotonicMs());
  }

  countRefused(priority: AdmissionPriority): void {
    this.#lineOf[priority].refused['line-full']++;
  }

  /**
   * Asks for a permit. `answer` is called once, possibly at once: with null when the permit is granted, otherwise with the reason
   * for refusal. It is not called after `leave`. The holder of a permit must call `leave` once; a waiting caller may.
   * @param deadlineMs monotonic; Infinity for none. Checked only when the caller's turn comes
   */
  enter(priority: AdmissionPriority, deadlineMs: number, answer: (refusal: AdmissionRefusal | null) => void): Visit {
    const line = this.#lineOf[priority];
    const visit = new Visit(this, line, deadlineMs, answer);
    if (this.#isFreeFor(line)) this.#admit(visit);
    else if (line.isFull(this.clock.monotonicMs())) this.refuse(visit, 'line-full');
    else line.queue(visit);
    return visit;
  }

  state(): AdmissionState {
    const stateOf = ({ waiting, admitted, refused }: Line): LineState => ({ waiting, admitted, refused: { ...refused } });
    const { write, read, prefetch } = this.#lineOf;
    const lines = { write: stateOf(write), read: stateOf(read), prefetch: stateOf(prefetch) };
    return { limit: this.#limit.limit, baselineMs: this.#limit.baselineMs, inFlight: this.#inFlight, lines };
  }

  // --- for Visit ---

  release(visit: Visit, end: VisitEnd): void {
    this.#inFlight--;
    const latencyMs = this.clock.monotonicMs() - visit.admittedMs;
    // A caller who leaves at once says nothing about load. One who leaves later was not served in time, maybe the only sign of overload.
    if (end !== 'declined' && (end !== 'left' || latencyMs > this.#limit.fineMs)) {
      this.#limit.sample({ latencyMs, inFlight: visit.inFlight, isDropped: end !== 'served' });
    }
    this.#admitWaiting();
  }

  refuse(visit: Visit, why: AdmissionRefusal): void {
    visit.line.refused[why]++;
    visit.leave();
    visit.answer(why);
  }

  /** A permit is free, and nobody waits in this line or a higher one. */
  #isFreeFor(line: Line): boolean {
    if (this.#inFlight >= this.#limit.limit) return false;
    for (const other of this.#lines) {
      if (other.waiting > 0) return false;
      if (other === line) return true;
    }
    return true;
  }

  #admit(visit: Visit): void {
    visit.state = 'inside';
    visit.admittedMs = this.clock.monotonicMs();
    visit.inFlight = ++this.#inFlight;
    visit.line.admitted++;
    visit.answer(null);
  }

  /** Gives free permits to those waiting. Answering them may re-enter here; the outer run takes care of the rest. */
  #admitWaiting(): void {
    if (this.#isAdmitting || !this.#isAnybodyWaiting()) return;
    this.#isAdmitting = true;
    try {
      while (this.#inFlight < this.#limit.limit) {
        const next = this.#next();
        if (next === null) return;
        // It may have left while others were being refused.
        if (next.state !== 'waiting') continue;
        next.line.leave(next);
        this.#admit(next);
      }
    } finally {
      this.#isAdmitting = false;
    }
  }

  #isAnybodyWaiting(): boolean {
    for (const line of this.#lines) if (line.waiting > 0) return true;
    return false;
  }

  #next(): Visit | null {
    const first = this.#nextFrom(0);
    if (first === null) return null;
    const lower = this.#nextFrom(this.#lines.indexOf(first.line) + 1);
    if (lower === null) return first;
    this.#admittedPastLower = (this.#admittedPastLower + 1) % this.policy.lowerEvery;
    return this.#admittedPastLower === 0 ? lower : first;
  }

  /** The next caller to admit from the highest line, from `index` on, that has one; refuses those who have waited too long. */
  #nextFrom(index: number): Visit | null {
    const nowMs = this.clock.monotonicMs();
    for (let at = index; at < this.#lines.length; at++) {
      const line = this.#lines[at]!;
      const isStanding = line.isStanding(nowMs);
      const waitMaxMs = isStanding ? line.policy.standingWaitMs : line.policy.burstWaitMs;
      for (let oldest = line.oldest; oldest !== null && nowMs - oldest.enteredMs > waitMaxMs; oldest = line.oldest)
        this.refuse(oldest, 'waited');
      for (;;) {
        const next = isStanding ? line.youngest : line.oldest;
        if (next === null) break;
        if (next.deadlineMs > nowMs) return next;
        this.refuse(next, 'deadline');
      }
    }
    return null;
  }
}

/** One request: waiting, then inside with a permit, then gone. */
export class Visit implements TimedCall {
  state: 'new' | 'waiting' | 'inside' | 'gone' = 'new';
  enteredMs = 0;
  dueMs = 0;
  admittedMs = 0;
  inFlight = 0;
  older: TimedCall | null = null;
  younger: TimedCall | null = null;

  constructor(
    private readonly queue: AdmissionQueue,
    readonly line: Line,
    readonly deadlineMs: number,
    readonly answer: (refusal: AdmissionRefusal | null) => void,
  ) {}

  leave(end: VisitEnd = 'left'): void {
    const { state } = this;
    this.state = 'gone';
    if (state === 'waiting') this.line.leave(this);
    if (state === 'inside') this.queue.release(this, end);
  }

  timeOut(): void {
    this.queue.refuse(this, 'waited');
  }
}

class Line {
  waiting = 0;
  admitted = 0;
  readonly refused: Record<AdmissionRefusal, number> = { 'line-full': 0, waited: 0, deadline: 0 };
  readonly #visits: TimeoutQueue;
  #formedMs = -Infinity;
  #emptiedMs = -Infinity;

  constructor(
    readonly policy: LinePolicy,
    private readonly clock: Clock,
  ) {
    const { length, standingLength, burstWaitMs, standingWaitMs } = policy;
    assert(length === 0 || isCount(length), `length must be an integer of 0 or more, is ${length}`);
    assert(
      standingLength <= length && (standingLength === 0 || isCount(standingLength)),
      'standingLength must be an integer from 0 to length',
    );
    assert(
      isDuration(burstWaitMs) && standingWaitMs > 0 && standingWaitMs <= burstWaitMs,
      'standingWaitMs must be in (0, burstWaitMs]',
    );
    this.#visits = new TimeoutQueue(clock);
  }

  get oldest(): Visit | null {
    return this.#visits.oldest as Visit | null;
  }

  get youngest(): Visit | null {
    return this.#visits.youngest as Visit | null;
  }

  /** It formed longer ago than a burst lasts. Being empty for a moment does not count: one turn of the event loop ends many requests. */
  isStanding(nowMs: number): boolean {
    return this.waiting > 0 && nowMs - this.#formedMs > this.policy.burstWaitMs;
  }

  isFull(nowMs: number): boolean {
    return this.waiting >= (this.isStanding(nowMs) ? this.policy.standingLength : this.policy.length);
  }

  queue(visit: Visit): void {
    const nowMs = this.clock.monotonicMs();
    if (this.waiting === 0 && nowMs - this.#emptiedMs >= this.policy.standingWaitMs) this.#formedMs = nowMs;
    this.waiting++;
    visit.state = 'waiting';
    visit.enteredMs = nowMs;
    visit.dueMs = nowMs + this.policy.burstWaitMs;
    this.#visits.add(visit);
    this.#visits.startTimer();
  }

  leave(visit: Visit): void {
    if (--this.waiting === 0) this.#emptiedMs = this.clock.monotonicMs();
    this.#visits.remove(visit);
  }
}
