/**
 * Decides which callers are served under overload. An adaptive limit (concurrency-limit.ts) bounds the number of permits, and
 * each priority has a queue, called a line. A queue is useful for absorbing bursts. However, a queue that never empties (a
 * standing queue) only delays every response. Callers are therefore allowed a long wait in a new queue, but only a short wait in
 * a standing one ("controlled delay"). Queues are also bounded in length, and callers whose deadline has passed are dropped.
 *
 * Higher priorities go first, except that every Nth permit (N = `lowerEvery`) goes to the next lower queue that has waiting
 * callers. The first queue therefore cannot starve the second, although the first two together can starve the third.
 *
 * A queue is FIFO, but a standing queue switches to LIFO and lets its oldest callers time out. Throughput is the same, but most
 * callers are served without waiting: in a simulation at twice the capacity, the median latency was 27 ms instead of 125 ms.
 *
 * Sources: Nichols and Jacobson, Controlling Queue Delay (ACM Queue 2012); Maurer, Fail at Scale (ACM Queue 2015).
 */
import { assert } from '@app/contracts';
import { type AsyncContext, type Clock } from '@app/time';
import { isCount, isDuration } from '../circuit-policy.js';
import { TimeoutQueue, type TimedCall } from '../timeout-queue.js';
import { ConcurrencyLimit, type LimitPolicy } from './concurrency-limit.js';

/** Highest first. */
export const ADMISSION_PRIORITIES = ['write', 'read', 'prefetch'] as const;
export type AdmissionPriority = (typeof ADMISSION_PRIORITIES)[number];

export interface LinePolicy {
  /** Maximum number of waiting callers, >= 0. */
  readonly length: number;
  /** Maximum length of a standing queue, at most `length`. Rejecting further callers is cheaper than timing them out. */
  readonly standingLength: number;
  /** Maximum wait in a new queue, in ms. A queue that has existed for longer than this is standing. */
  readonly burstWaitMs: number;
  /** Maximum wait in a standing queue, at most `burstWaitMs`. A queue stops standing after being empty for this long. */
  readonly standingWaitMs: number;
}

export interface AdmissionPolicy {
  readonly limit: LimitPolicy;
  readonly lines: Readonly<Record<AdmissionPriority, LinePolicy>>;
  /** Every Nth permit goes to the next lower queue that has waiting callers. N must be at least 2. */
  readonly lowerEvery: number;
}

/** Why a caller was rejected: the queue was full, the caller waited too long, or its deadline passed. */
export type AdmissionRefusal = 'line-full' | 'waited' | 'deadline';

/**
 * How a request ended:
 * - `served`: it succeeded.
 * - `declined`: it ended in a way that does not reflect the load.
 * - `dropped`: it timed out, or a downstream component had no capacity.
 * - `left`: the caller cancelled it.
 */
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
      `lowerEvery must be an integer of at least 2, got ${policy.lowerEvery}`,
    );
    this.#limit = new ConcurrencyLimit(policy.limit, clock);
    const line = (priority: AdmissionPriority): Line => new Line(policy.lines[priority], clock);
    this.#lineOf = { write: line('write'), read: line('read'), prefetch: line('prefetch') };
    this.#lines = ADMISSION_PRIORITIES.map((priority) => this.#lineOf[priority]);
  }

  /** Returns whether a new caller would be rejected, so that the gateway can reject a request before doing any work. */
  isFull(priority: AdmissionPriority): boolean {
    const line = this.#lineOf[priority];
    return !this.#isFreeFor(line) && line.isFull(this.clock.monotonicMs());
  }

  countRefused(priority: AdmissionPriority): void {
    this.#lineOf[priority].refused['line-full']++;
  }

  /**
   * Requests a permit. `answer` is called once, possibly synchronously. It receives null if the permit is granted, and otherwise
   * the reason for the rejection. It is not called after `leave`. A caller that holds a permit must call `leave` once, and a
   * waiting caller may call `leave` to cancel.
   * @param deadlineMs monotonic time, or Infinity; checked only when the caller is next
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

  // The next two methods are called by Visit.

  release(visit: Visit, end: VisitEnd): void {
    this.#inFlight--;
    const latencyMs = this.clock.monotonicMs() - visit.admittedMs;
    // An early cancellation does not reflect the load. A late one means that the caller timed out, which may be the only sign of
    // overload.
    if (end !== 'declined' && (end !== 'left' || latencyMs > this.#limit.fineMs)) {
      this.#limit.sample({ latencyMs, inFlight: visit.inFlight, isDropped: end !== 'served' });
    }
    this.#admitWaiting();
  }

  refuse(visit: Visit, why: AdmissionRefusal): void {
    visit.line.refused[why]++;
    visit.leave();
    visit.notify(why);
  }

  /** Returns whether a permit is free and no caller is waiting at this or a higher priority. */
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
    visit.notify(null);
  }

  /**
   * Gives free permits to waiting callers. If a callback re-enters this method, the nested invocation returns immediately and the
   * outer loop continues.
   */
  #admitWaiting(): void {
    if (this.#isAdmitting || !this.#isAnybodyWaiting()) return;
    this.#isAdmitting = true;
    try {
      while (this.#inFlight < this.#limit.limit) {
        const next = this.#next();
        if (next === null) return;
        // The caller may have cancelled while others were being rejected.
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

  /** Returns the next caller from the first non-empty queue at or after `index`. Rejects callers that have waited too long. */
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

/** One request's passage through the queue: it waits, holds a permit (`inside`), and ends (`gone`). */
export class Visit implements TimedCall {
  state: 'new' | 'waiting' | 'inside' | 'gone' = 'new';
  enteredMs = 0;
  dueMs = 0;
  admittedMs = 0;
  inFlight = 0;
  older: TimedCall | null = null;
  younger: TimedCall | null = null;
  /** Set if the caller had to wait. */
  asyncContext?: AsyncContext;

  constructor(
    private readonly queue: AdmissionQueue,
    readonly line: Line,
    readonly deadlineMs: number,
    readonly answer: (refusal: AdmissionRefusal | null) => void,
  ) {}

  notify(refusal: AdmissionRefusal | null): void {
    if (this.asyncContext === undefined) this.answer(refusal);
    else this.asyncContext.runInAsyncScope(this.answer, this, refusal);
  }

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
    assert(length === 0 || isCount(length), `length must be an integer of 0 or more, got ${length}`);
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

  /**
   * Whether the queue has existed for longer than `burstWaitMs`. Being briefly empty does not reset its age, because many
   * requests can end in a single event loop iteration.
   */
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
