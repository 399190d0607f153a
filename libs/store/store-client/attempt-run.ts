/**
 * Executes the decisions of attempt-plan.ts: starts attempts, emits the first success and cancels the rest.
 *
 * Each subscription is a separate run. Unsubscribing sends a CANCEL for every pending attempt.
 */
import { InvariantViolation, type NodeId, TriptychError } from '@app/contracts';
import type { TimedCall, TimeoutQueue } from '@app/circuit';
import { type Cancel, type Clock, stoodStillSince, type TokenBucket } from '@app/time';
import { Observable, Subscription, type Observer, type Subscriber } from 'rxjs';
import { type Attempt, type AttemptPolicy, firstLookAfterMs, type GiveUp, mayBeApplied, nextStep } from './attempt-plan.js';

export interface AttemptRun<T, R> {
  /** Returns the eligible nodes, best first. Called again to re-rank them when an attempt fails or is late. */
  candidates(): readonly NodeId[];
  /** The node to try first, which avoids calling `candidates` on the fast path. Defaults to the first candidate. */
  readonly first?: NodeId | undefined;
  attempt(node: NodeId, nowMs: number): Observable<T>;
  /** `answer` and `failure` map the first success, or the overall failure, to the caller's result. */
  answer(value: T, node: NodeId): R;
  failure(failed: AttemptsFailed): unknown;
  /**
   * 'none': attempts have no effect. 'write': attempts may take effect. 'sent-write': an attempt from an earlier run may also
   * take effect.
   */
  readonly effect: 'none' | 'write' | 'sent-write';
  readonly deadlineMs: number;
  readonly policy: AttemptPolicy;
  /** Timer queue for first attempts that have no response yet. Shared only by runs with the same policy. */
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
  /**
   * Called when an attempt is slow. Probes the node unless it has just responded.
   * @param isAwaited whether an attempt on this node is pending
   * @param isSaturated whether so many requests are late that the hedge budget is spent
   */
  doubted(node: NodeId, isAwaited: boolean, isSaturated: boolean): void;
  /** Reports that this process's event loop was just blocked for `lateMs`. */
  stoodStill(lateMs: number): void;
}

export interface AttemptListener {
  begun(): void;
  started(node: NodeId, why: 'first' | 'failover' | 'hedge', nowMs: number): void;
  answered(node: NodeId): void;
  failed(node: NodeId, error: TriptychError): void;
  /** Called when a late attempt on this node loses to a more recent attempt on another node. */
  overtaken(node: NodeId): void;
}

/** Describes why a run failed. `AttemptRun.failure` converts it to the caller's error. */
export class AttemptsFailed extends Error {
  override readonly name = 'AttemptsFailed';

  constructor(
    readonly why: GiveUp,
    readonly attempts: readonly Attempt[],
    /** Whether a write may have taken effect, or still may. */
    readonly uncertain: boolean,
  ) {
    super(`no attempt succeeded: ${why}`);
  }
}

/** Fails with the result of `AttemptRun.failure`. An InvariantViolation ends the run immediately and is passed on unchanged. */
export function runAttempts<T, R>(run: AttemptRun<T, R>, surroundings: AttemptSurroundings): Observable<R> {
  return new Observable((subscriber) => {
    const runner = new AttemptRunner(run, surroundings, subscriber);
    subscriber.add(() => runner.stop());
    runner.begin();
  });
}

/**
 * The share of the hedge budget that a late request earns. If most requests are late, the cluster is saturated, and a hedge only adds
 * load. The rest still lets a client escape from a single slow node.
 */
const LATE_EARNING = 0.2;

const isDoubtful = ({ startedAtMs, failure }: Attempt, beforeMs: number): boolean =>
  failure === undefined ? startedAtMs <= beforeMs : failure.error.about === 'quorum';

const isPendingOn = (node: NodeId, attempts: readonly Attempt[]): boolean =>
  attempts.some((attempt) => attempt.node === node && attempt.failure === undefined);

class AttemptRunner<T, R> implements TimedCall {
  older: TimedCall | null = null;
  younger: TimedCall | null = null;
  dueMs = 0;
  #isInQueue = false;
  /** In start order. `#live` holds the corresponding subscriptions at the same indexes. */
  readonly #attempts: Attempt[] = [];
  readonly #live: LiveAttempt<T, R>[] = [];
  #candidates: readonly NodeId[] | null = null;
  #cancelTimer: Cancel | null = null;
  /** Guards against re-entry: if an attempt ends synchronously, the current step is repeated. */
  #stepping = false;
  #again = false;
  #over = false;
  #wasLate = false;

  constructor(
    readonly run: AttemptRun<T, R>,
    readonly surroundings: AttemptSurroundings,
    readonly subscriber: Subscriber<R>,
  ) {
    surroundings.listener.begun();
  }

  /** Starts the first attempt without consulting the plan, because nearly every request succeeds on the first node in time. */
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

  /** Called when the first attempt is late. */
  timeOut(): void {
    this.#wasLate = true;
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
    this.surroundings.budget.earn(this.#wasLate ? LATE_EARNING : 1);
    this.#stopLooking();
    for (const live of this.#live) live.unsubscribe();
  }

  /** This runs in the callback of a socket or a timer, where an exception would end the process. */
  #fail(failed: AttemptsFailed): void {
    try {
      this.subscriber.error(this.run.failure(failed));
    } catch (error) {
      this.subscriber.error(error);
    }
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
      for (const node of candidates) reach.doubted(node, isPendingOn(node, attempts), !surroundings.budget.available);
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
      this.#fail(new AttemptsFailed(next.why, attempts, uncertain));
    } else if (next.kind === 'wait') {
      this.#cancelTimer = surroundings.clock.after(next.untilMs - nowMs, () => this.#look(next.untilMs));
    } else {
      if (next.why === 'hedge') surroundings.budget.spend();
      this.#start(next.node, next.why, nowMs);
    }
  }

  /** @param dueMs when this check was scheduled to run */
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
    this.failed(index, new TriptychError('WIRE_PROTOCOL', `${node} completed the call without a response`, { node }));
  }
}

/**
 * Observes one attempt, and unsubscribes before reporting a failure. The observer is also the Subscription, because an attempt
 * can end before `subscribe` returns one.
 */
class LiveAttempt<T, R> extends Subscription implements Observer<T> {
  constructor(
    private readonly runner: AttemptRunner<T, R>,
    private readonly index: number,
  ) {
    super();
  }

  next(value: T): void {
    if (this.closed) return;
    this.runner.succeeded(this.index, value);
  }

  error(error: unknown): void {
    if (this.closed) return;
    try {
      this.unsubscribe();
    } finally {
      this.runner.failed(this.index, error);
    }
  }

  complete(): void {
    if (this.closed) return;
    try {
      this.unsubscribe();
    } finally {
      this.runner.endedWithoutAnswer(this.index);
    }
  }
}
