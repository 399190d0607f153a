/**
 * The part of a circuit that handles Observables: permits, timeouts, teardown and cancellation. It is shared by both state
 * machines (circuit-machine.ts), which decide whether to admit a call and what its outcome means.
 *
 * This is a hot path, so a call allocates one Observable and one `ProtectedCall`, but no promise, operator or timer.
 * `ProtectedCall` is both an Observer and a Subscription. RxJS passes such an object to the source without wrapping it, so the
 * call can be cancelled even before `subscribe` returns. There is no other way to stop a synchronous, endless source.
 */
import { ContextObservable } from '@app/caller-context';
import { TriptychError } from '@app/contracts';
import { type Clock, outsideCallers } from '@app/time';
import { Observable, Subject, type Observer, type Subscriber } from 'rxjs';
import { evidenceOf, judgeByErrorTable, type CallOutcome } from './call-outcome.js';
import { REFUSED, type CircuitMachine, type TransitionListener } from './circuit-machine.js';
import { assertPolicy, type CircuitPolicy } from './circuit-policy.js';
import type { Circuit, CircuitState, CircuitStatistics, Transition } from './circuit.js';
import { ForwardingObserver } from './forwarding-observer.js';
import { TimeoutQueue, type TimedCall } from './timeout-queue.js';

/**
 * A "deadline exceeded" error counts as a timeout once the call has used this fraction of `timeoutMs`. The fraction is below 1
 * because that error can arrive just before the circuit's own timer fires.
 */
const NEARLY_ALL = 0.95;

export class GuardedCircuit implements Circuit {
  readonly #machine: CircuitMachine;
  readonly #transitions = new Subject<Transition>();
  readonly transitions$ = this.#transitions.asObservable();
  readonly #totals: Record<CallOutcome, number> = { success: 0, failure: 0, timeout: 0, mistake: 0, cancelled: 0, rejected: 0 };
  readonly timeouts: TimeoutQueue;
  #inFlight = 0;
  #openUntilMs = 0;
  #isClosed = true;
  #stopped = false;

  constructor(
    readonly name: string,
    readonly policy: CircuitPolicy,
    private readonly clock: Clock,
    machineOf: (onTransition: TransitionListener) => CircuitMachine,
  ) {
    assertPolicy(policy);
    this.timeouts = new TimeoutQueue(clock);
    this.#machine = machineOf((from, to) => {
      this.#isClosed = to === 'closed';
      if (to === 'open') this.#openUntilMs = clock.monotonicMs() + policy.openMs;
      // The listeners do not act for the caller that happened to cause the transition.
      outsideCallers.runInAsyncScope(() => this.#transitions.next({ circuit: name, from, to, atMs: clock.wallMs() }));
    });
  }

  protect<T>(call$: Observable<T>): Observable<T> {
    // A timeout is reported in the caller's context, so the circuit keeps that property of its source.
    const Protected = call$ instanceof ContextObservable ? ContextObservable : Observable;
    return new Protected<T>((subscriber) => this.#admit(call$, subscriber));
  }

  get state(): CircuitState {
    // A closed circuit does not change with time, so skip the clock. The store client reads every node's state on every request.
    return this.#isClosed ? 'closed' : this.#machine.stateAt(this.clock.monotonicMs());
  }

  statistics(): CircuitStatistics {
    const nowMs = this.clock.monotonicMs();
    return {
      circuit: this.name,
      machine: this.#machine.name,
      state: this.#machine.stateAt(nowMs),
      inFlight: this.#inFlight,
      window: { ...this.#machine.read(nowMs) },
      totals: { ...this.#totals },
    };
  }

  stop(): void {
    this.#stopped = true;
    this.#machine.stop();
    this.timeouts.close();
    this.#transitions.complete();
  }

  /** Records the outcome of an admitted call. Each call does this exactly once. */
  judge(ticket: number, outcome: CallOutcome, beganMs: number): void {
    this.#totals[outcome]++;
    if (this.#stopped) return;
    const nowMs = this.clock.monotonicMs();
    const slow = nowMs - beganMs >= (this.policy.slow?.callMs ?? Infinity);
    const failed = outcome === 'failure' || outcome === 'timeout';
    this.#machine.settle(ticket, evidenceOf(outcome, slow), failed, slow, nowMs);
  }

  returnPermit(): void {
    this.#inFlight--;
  }

  outcomeOf(error: unknown, beganMs: number): CallOutcome {
    const { judge = judgeByErrorTable, timeoutMs } = this.policy;
    try {
      const verdict = judge(error);
      if (verdict !== 'late') return verdict;
      return this.clock.monotonicMs() - beganMs >= NEARLY_ALL * timeoutMs ? 'timeout' : 'cancelled';
    } catch {
      return 'failure';
    }
  }

  #admit<T>(call$: Observable<T>, subscriber: Subscriber<T>): void {
    if (subscriber.closed) return;
    const nowMs = this.clock.monotonicMs();
    const ticket = this.#stopped ? REFUSED : this.#machine.admit(nowMs);
    if (ticket === REFUSED) {
      this.#totals.rejected++;
      subscriber.error(this.#openError(nowMs));
      return;
    }
    if (subscriber.closed) {
      // Admitting the call changed the state, and a listener to that change unsubscribed the caller.
      this.#machine.settle(ticket, 'none', false, false, nowMs);
      return;
    }
    if (this.#inFlight >= this.policy.capacity) {
      this.#totals.rejected++;
      this.#machine.settle(ticket, 'none', false, false, nowMs);
      const { capacity } = this.policy;
      const message = `all ${capacity} permits of circuit ${this.name} are in use`;
      subscriber.error(new TriptychError('CIRCUIT_SATURATED', message, { circuit: this.name, capacity }));
      return;
    }
    this.#inFlight++;
    new ProtectedCall(subscriber, this, ticket, nowMs).begin(call$);
  }

  #openError(nowMs: number): TriptychError {
    const state = this.#machine.stateAt(nowMs);
    const retryAfterMs = state === 'open' ? Math.max(0, this.#openUntilMs - nowMs) : 0;
    const why = this.#stopped ? 'was stopped' : state === 'open' ? 'is open' : 'is half-open with all probes in flight';
    return new TriptychError('CIRCUIT_OPEN', `circuit ${this.name} ${why}`, { circuit: this.name, state, retryAfterMs });
  }
}

class ProtectedCall<T> extends ForwardingObserver<T> implements Observer<T>, TimedCall {
  older: TimedCall | null = null;
  younger: TimedCall | null = null;
  readonly #circuit: GuardedCircuit;
  readonly #ticket: number;
  readonly #beganMs: number;
  /** A value has reached the caller, or is about to. */
  #answered = false;
  #judged = false;
  #over = false;

  constructor(
    protected readonly destination: Subscriber<T>,
    circuit: GuardedCircuit,
    ticket: number,
    beganMs: number,
  ) {
    super();
    destination.add(this);
    this.#circuit = circuit;
    this.#ticket = ticket;
    this.#beganMs = beganMs;
  }

  begin(call$: Observable<T>): void {
    const { timeouts } = this.#circuit;
    timeouts.add(this);
    call$.subscribe(this);
    // Start the timer after subscribing, because a call that ended synchronously does not need one.
    timeouts.startTimer();
  }

  get dueMs(): number {
    return this.#beganMs + this.#circuit.policy.timeoutMs;
  }

  override unsubscribe(): void {
    if (this.closed) return;
    this.#end(this.#answered ? 'success' : 'cancelled');
    super.unsubscribe();
  }

  next(value: T): void {
    if (this.#over) return;
    if (!this.#answered) {
      this.#answered = true;
      if (this.#circuit.policy.timeoutUntil === 'first-value') this.#judge('success');
    }
    if (!this.closed) this.destination.next(value);
  }

  // Recording an outcome can change the circuit's state, and a listener can then cancel this call, so `closed` is checked again.
  override error(error: unknown): void {
    if (this.#over) return;
    this.#end(this.#circuit.outcomeOf(error, this.#beganMs));
    super.error(error);
  }

  override complete(): void {
    if (this.#over) return;
    this.#end('success');
    if (this.closed) return;
    try {
      this.destination.complete();
    } finally {
      this.unsubscribe();
    }
  }

  timeOut(): void {
    this.#end('timeout');
    if (this.closed) return;
    const { name, policy } = this.#circuit;
    try {
      this.unsubscribe();
    } finally {
      const message = `a call through circuit ${name} took longer than ${policy.timeoutMs} ms`;
      this.destination.error(new TriptychError('CIRCUIT_TIMEOUT', message, { circuit: name, timeoutMs: policy.timeoutMs }));
    }
  }

  /** Releases the permit and then records the outcome. Both happen before the caller is notified. */
  #end(outcome: CallOutcome): void {
    if (this.#over) return;
    this.#over = true;
    this.#circuit.returnPermit();
    this.#judge(outcome);
  }

  #judge(outcome: CallOutcome): void {
    if (this.#judged) return;
    this.#judged = true;
    this.#circuit.timeouts.remove(this);
    this.#circuit.judge(this.#ticket, outcome, this.#beganMs);
  }
}
