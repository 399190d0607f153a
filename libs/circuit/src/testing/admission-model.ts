/** A reference model of an admission queue with a fixed limit. It makes each decision by scanning all requests. */
import { ADMISSION_PRIORITIES, type AdmissionPolicy, type AdmissionPriority } from '../limiter/admission-queue.js';

interface Visitor {
  readonly id: number;
  readonly priority: AdmissionPriority;
  readonly cameMs: number;
  readonly deadlineMs: number;
  state: 'waiting' | 'inside' | 'gone';
  /** When it stopped waiting, if it waited. */
  calledMs?: number;
}

export class AdmissionModel {
  readonly log: string[] = [];
  #nowMs = 0;
  #rotation = 0;
  readonly #visitors: Visitor[] = [];
  readonly #formedMs = new Map<AdmissionPriority, number>();

  constructor(
    private readonly policy: AdmissionPolicy,
    private readonly permits: number,
  ) {}

  get inFlight(): number {
    return this.#visitors.filter(({ state }) => state === 'inside').length;
  }

  waiting(priority: AdmissionPriority): number {
    return this.#line(priority).length;
  }

  enter(id: number, priority: AdmissionPriority, deadlineMs: number): void {
    const visitor: Visitor = { id, priority, cameMs: this.#nowMs, deadlineMs, state: 'waiting' };
    const higherOrSame = ADMISSION_PRIORITIES.slice(0, ADMISSION_PRIORITIES.indexOf(priority) + 1);
    if (this.inFlight < this.permits && higherOrSame.every((of) => this.waiting(of) === 0)) this.#answer(visitor, 'in');
    else if (this.waiting(priority) >= this.#room(priority)) this.#answer(visitor, 'line-full');
    else if (this.waiting(priority) === 0 && this.#wasEmptyForMs(priority) >= this.policy.lines[priority].standingWaitMs)
      this.#formedMs.set(priority, this.#nowMs);
    this.#visitors.push(visitor);
  }

  leave(id: number): void {
    const visitor = this.#visitors.find((other) => other.id === id);
    if (visitor === undefined) return;
    const wasInside = visitor.state === 'inside';
    if (visitor.state === 'waiting') visitor.calledMs = this.#nowMs;
    visitor.state = 'gone';
    while (wasInside && this.inFlight < this.permits && this.#callOne());
  }

  /** Rejects callers that have waited too long, in order of time and then priority. */
  advance(durationMs: number): void {
    const untilMs = this.#nowMs + durationMs;
    for (; this.#nowMs <= untilMs; this.#nowMs++) {
      for (const priority of ADMISSION_PRIORITIES) {
        for (const visitor of this.#line(priority)) {
          if (this.#nowMs - visitor.cameMs >= this.policy.lines[priority].burstWaitMs) this.#answer(visitor, 'waited');
        }
      }
    }
    this.#nowMs = untilMs;
  }

  #callOne(): boolean {
    const first = this.#nextOf(ADMISSION_PRIORITIES);
    if (first === undefined) return false;
    const lower = this.#nextOf(ADMISSION_PRIORITIES.slice(ADMISSION_PRIORITIES.indexOf(first.priority) + 1));
    const isLowerNext = lower !== undefined && ++this.#rotation % this.policy.lowerEvery === 0;
    this.#answer(isLowerNext ? lower : first, 'in');
    return true;
  }

  #nextOf(priorities: readonly AdmissionPriority[]): Visitor | undefined {
    for (const priority of priorities) {
      const { burstWaitMs, standingWaitMs } = this.policy.lines[priority];
      const isStanding = this.#isStanding(priority);
      for (const visitor of this.#line(priority)) {
        if (this.#nowMs - visitor.cameMs > (isStanding ? standingWaitMs : burstWaitMs)) this.#answer(visitor, 'waited');
      }
      for (;;) {
        const line = this.#line(priority);
        const next = isStanding ? line.at(-1) : line[0];
        if (next === undefined) break;
        if (next.deadlineMs > this.#nowMs) return next;
        this.#answer(next, 'deadline');
      }
    }
    return undefined;
  }

  #room(priority: AdmissionPriority): number {
    const { length, standingLength } = this.policy.lines[priority];
    return this.#isStanding(priority) ? standingLength : length;
  }

  #wasEmptyForMs(priority: AdmissionPriority): number {
    return Math.min(
      ...this.#visitors
        .filter((visitor) => visitor.priority === priority)
        .map(({ calledMs = -Infinity }) => this.#nowMs - calledMs),
    );
  }

  #isStanding(priority: AdmissionPriority): boolean {
    return this.waiting(priority) > 0 && this.#nowMs - this.#formedMs.get(priority)! > this.policy.lines[priority].burstWaitMs;
  }

  #line(priority: AdmissionPriority): Visitor[] {
    return this.#visitors.filter((visitor) => visitor.state === 'waiting' && visitor.priority === priority);
  }

  #answer(visitor: Visitor, what: string): void {
    if (this.#visitors.includes(visitor)) visitor.calledMs = this.#nowMs;
    visitor.state = what === 'in' ? 'inside' : 'gone';
    this.log.push(`${visitor.id} ${what}`);
  }
}
