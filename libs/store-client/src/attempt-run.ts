/**
 * Carries out an attempt plan: starts attempts when the plan says so, passes on the first success and cancels the other attempts. All
 * decisions are in attempt-plan.ts.
 *
 * Cold: each subscription is a separate run. Unsubscribing cancels every pending attempt, on the wire with a CANCEL each.
 */
import { InvariantViolation, type NodeId, TriptychError } from '@app/contracts';
import type { TimedCall, TimeoutQueue } from '@app/circuit';
import { type Cancel, type Clock, stoodStillSince, type TokenBucket } from '@app/time';
import { Observable, Subscriber } from 'rxjs';
import { type Attempt, type AttemptPolicy, firstLookAfterMs, type GiveUp, mayBeApplied, nextStep } from './attempt-plan.js';

export interface AttemptRun<T, R> {
  /** Best first. Called again whenever an attempt fails or is late, since the ring or the nodes may have changed. */
  candidates(): readonly NodeId[];
  /** Whom to ask first; absent: the first of the candidates, which are not needed otherwise while all goes well. */
  readonly first?: NodeId | undefined;
  attempt(node: NodeId, nowMs: number): Observable<T>;
  /** Turn the first success, or the lack of one, into what the caller gets. */
  answer(value: T, node: NodeId): R;
  failure(failed: AttemptsFailed): unknown;
  /** 'write': attempts may take effect. 'sent-write': so may those of an earlier run. */
  readonly effect: 'none' | 'write' | 'sent-write';
  readonly deadlineMs: number;
  readonly policy: AttemptPolicy;
  /** When to look at first attempts that were not answered. Only runs with this policy use it. */
  readonly firstLooks: TimeoutQueue;
}

export interface AttemptSurroundings {
  readonly clock: Clock;
  readonly budget: TokenBucket;
  readonly reach: Reach;
  readonly listener: AttemptListener;
}

export interface Reach {
  outOfReachFromMs(node: NodeId): number;
  /** An attempt has been waiting for some time: the node is probed, unless it has answered just now. */
  doubted(node: NodeId): void;
  /** The event loop of this process was blocked for this long until now, ms. */
  stoodStill(lateMs: number): void;
}

export interface AttemptListener {
  begun(): void;
  started(node: NodeId, why: 'first' | 'failover' | 'hedge', nowMs: number): void;
  answered(node: NodeId): void;
  failed(node: NodeId, error: TriptychError): void;
  /** An attempt was late, and one that started after it answered first. */
  overtaken(node: NodeId): void;
}

/** Why a run ended without an answer. `AttemptRun.failure` turns it into an error for the caller. */
export class AttemptsFailed extends Error {
  override readonly name = 'AttemptsFailed';

  constructor(
    readonly why: GiveUp,
    readonly attempts: readonly Attempt[],
    /** A write may have taken effect, or may still do so. */
    readonly uncertain: boolean,
  ) {
    super(`no attempt succeeded: ${why}`);
  }
}

/** Errors: what `AttemptRun.failure` returns. A broken invariant ends the run at once, unchanged. */
export function runAttempts<T, R>(run: AttemptRun<T, R>, surroundings: AttemptSurroundings): Observable<R> {
  return new Observable((subscriber) => {
    const runner = new AttemptRunner(run, surroundings, subscriber);
    subscriber.add(() => runner.stop());
    runner.begin();
  });
}

const isDoubtful = ({ startedAtMs, failure }: Attempt, beforeMs: number): boolean =>
  failure === undefined ? startedAtMs <= beforeMs : failure.error.about === 'quorum';

class AttemptRunner<T, R> implements TimedCall {
  older: TimedCall | null = null;
  younger: TimedCall | null = null;
  dueMs = 0;
  #isInQueue = false;
  /** As the plan sees them, in the order of their start; `#live` has their subscriptions at the same places. */
  readonly #attempts: Attempt[] = [];
  readonly #live: LiveAttempt<T, R>[] = [];
  #candidates: readonly NodeId[] | null = null;
  #cancelTimer: Cancel | null = null;
  /** An attempt may end while it is being subscribed to. The current step then repeats. */
  #stepping = false;
  #again = false;
  #over = false;

  constructor(
    readonly run: AttemptRun<T, R>,
    readonly surroundings: AttemptSurroundings,
    readonly subscriber: Subscriber<R>,
  ) {
    surroundings.listener.begun();
    surroundings.budget.earn();
  }

  /** Nearly every request is answered by the first node asked, before anybody looks at it. All else goes by the plan. */
  begin(): void {
    const { run } = this;
    const nowMs = this.surroundings.clock.monotonicMs();
    const node = run.first ?? (this.#candidates = run.candidates())[0];
    this.dueMs = nowMs + firstLookAfterMs(run.policy);
    if (node === undefined || this.dueMs > run.deadlineMs) return this.step();
    this.#stepping = true;
    this.#start(node, 'first', nowMs);
    this.#stepping = false;
    if (this.#over) return;
    if (this.#attempts[0]!.failure !== undefined) return this.step();
    this.#isInQueue = true;
    run.firstLooks.add(this);
    run.firstLooks.startTimer();
  }

  /** The first attempt is late. */
  timeOut(): void {
    this.#look(this.dueMs);
  }

  step(): void {
    this.#again = true;
    if (this.#stepping) return;
    this.#stepping = true;
    while (this.#again && !this.#over) {
      this.#again = false;
      this.#stepOnce();
    }
    this.#stepping = false;
  }

  stop(): void {
    this.#over = true;
    this.#stopLooking();
    for (const live of this.#live) live.unsubscribe();
  }

  #stepOnce(): void {
    const { run, surroundings } = this;
    this.#stopLooking();
    const attempts = this.#attempts;
    const uncertain = run.effect === 'sent-write' || (run.effect === 'write' && mayBeApplied(attempts));
    const nowMs = surroundings.clock.monotonicMs();
    const { reach } = surroundings;
    const candidates = (this.#candidates ??= run.candidates());
    if (attempts.some((attempt) => isDoubtful(attempt, nowMs - run.policy.doubtAfterMs)))
      candidates.forEach((node) => reach.doubted(node));
    const next = nextStep({
      candidates,
      attempts,
      uncertain,
      mayHedge: surroundings.budget.available,
      outOfReachFromMs: (node) => reach.outOfReachFromMs(node),
      nowMs,
      deadlineMs: run.deadlineMs,
      policy: run.policy,
    });
    if (next.kind === 'give-up') {
      this.#over = true;
      this.subscriber.error(run.failure(new AttemptsFailed(next.why, attempts, uncertain)));
    } else if (next.kind === 'wait') {
      this.#cancelTimer = surroundings.clock.after(next.untilMs - nowMs, () => this.#look(next.untilMs));
    } else {
      if (next.why === 'hedge') surroundings.budget.spend();
      this.#start(next.node, next.why, nowMs);
    }
  }

  /** @param dueMs when this was to happen */
  #look(dueMs: number): void {
    const { clock, reach } = this.surroundings;
    const stoodStillMs = stoodStillSince(dueMs, clock.monotonicMs());
    if (stoodStillMs > 0) reach.stoodStill(stoodStillMs);
    this.#candidates = null;
    this.step();
  }

  #stopLooking(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    if (!this.#isInQueue) return;
    this.#isInQueue = false;
    this.run.firstLooks.remove(this);
  }

  #start(node: NodeId, why: 'first' | 'failover' | 'hedge', nowMs: number): void {
    const live = new LiveAttempt(this, this.#attempts.length);
    this.#live.push(live);
    this.#attempts.push({ node, startedAtMs: nowMs });
    this.#again = true;
    this.surroundings.listener.started(node, why, nowMs);
    this.run.attempt(node, nowMs).subscribe(live);
  }

  succeeded(index: number, value: T): void {
    if (this.#over) return;
    this.#over = true;
    const { run, surroundings, subscriber } = this;
    const winner = this.#attempts[index]!;
    surroundings.listener.answered(winner.node);
    if (this.#attempts.length > 1) this.#reportOvertaken(winner);
    subscriber.next(run.answer(value, winner.node));
    subscriber.complete();
  }

  #reportOvertaken(winner: Attempt): void {
    const nowMs = this.surroundings.clock.monotonicMs();
    for (const attempt of this.#attempts) {
      const late = attempt.failure === undefined && attempt.startedAtMs + this.run.policy.hedgeAfterMs <= nowMs;
      const laterStarted = attempt !== winner && attempt.startedAtMs < winner.startedAtMs;
      if (late && laterStarted) this.surroundings.listener.overtaken(attempt.node);
    }
  }

  failed(index: number, thrown: unknown): void {
    if (this.#over) return;
    if (thrown instanceof InvariantViolation) {
      this.#over = true;
      return this.subscriber.error(thrown);
    }
    const attempt = this.#attempts[index]!;
    const { node } = attempt;
    const error =
      thrown instanceof TriptychError
        ? thrown
        : new TriptychError('INTERNAL', `the call to ${node} failed`, { node }, { cause: thrown });
    this.#attempts[index] = { ...attempt, failure: { error, atMs: this.surroundings.clock.monotonicMs() } };
    this.surroundings.listener.failed(node, error);
    this.#candidates = null;
    this.step();
  }

  endedWithoutAnswer(index: number): void {
    const { node } = this.#attempts[index]!;
    this.failed(index, new TriptychError('WIRE_PROTOCOL', `${node} completed the call without an answer`, { node }));
  }
}

/**
 * The subscription to one attempt. It is a Subscriber, as in rxjs's own operators, because an attempt may end before `subscribe` has
 * returned. It unsubscribes before it reports a failure.
 */
class LiveAttempt<T, R> extends Subscriber<T> {
  constructor(
    private readonly runner: AttemptRunner<T, R>,
    private readonly index: number,
  ) {
    super();
  }

  protected override _next(value: T): void {
    this.runner.succeeded(this.index, value);
  }

  protected override _error(error: unknown): void {
    try {
      this.unsubscribe();
    } finally {
      this.runner.failed(this.index, error);
    }
  }

  protected override _complete(): void {
    try {
      this.unsubscribe();
    } finally {
      this.runner.endedWithoutAnswer(this.index);
    }
  }
}
