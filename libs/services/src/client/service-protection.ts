/**
 * The circuit, bulkhead, retries and hedges of one service. Each service has its own, so that a failing service affects only its
 * own data. The policy is read for each call, so a change of the settings applies immediately.
 */
import { catchError, defer, map, Observable, of, ReplaySubject, throwError } from 'rxjs';
import {
  briefRetry,
  Bulkhead,
  type BulkheadStatistics,
  type CallTerms,
  type Circuit,
  type CircuitPolicy,
  type CircuitStatistics,
  type ExtraLoadBudget,
  protect,
  type Protection,
  serviceRead,
  shortLine,
} from '@app/circuit';
import { TriptychError } from '@app/contracts';
import type { PolicyOverrides, ServicePolicy } from '../declaration/service-policy.js';
import type { ClientEnvironment } from './client-environment.js';

/** The default timeout. It leaves a third of a page's 300 ms deadline for the calls before and after this one. */
const TIMEOUT_MS = 200;
/** The threshold is low, so that the circuit of a hanging service opens even at a few calls per second. */
const VOLUME_THRESHOLD = 10;

/**
 * A call without a timeout of its own counts as failed after this fraction of the request timeout. By default that is 800 ms, so
 * the failure is recorded before the device client gives up a write.
 */
const HANGING_SHARE = 0.4;

export type PolicyInForce = Required<PolicyOverrides>;

export class ServiceProtection {
  readonly #circuit: Circuit;
  readonly #bulkhead: Bulkhead;
  /** Created on first use. It is separate, because a service that is too slow for a page can still serve its own routes. */
  #directCircuit: Circuit | undefined;
  #cached: { readonly settings: object; readonly policy: PolicyInForce } | undefined;
  #forcedRejections = 0;

  /** @throws InvariantViolation if the policy is invalid */
  constructor(
    private readonly name: string,
    private readonly declared: ServicePolicy,
    private readonly budget: ExtraLoadBudget,
    private readonly environment: ClientEnvironment,
  ) {
    const current = (): PolicyInForce => this.policy;
    this.#circuit = environment.makeCircuit(name, circuitPolicy(declared, current));
    const bulkheadPolicy = {
      ...shortLine,
      get capacity(): number {
        return current().concurrency;
      },
    };
    this.#bulkhead = new Bulkhead(name, bulkheadPolicy, environment.clock);
  }

  get policy(): PolicyInForce {
    const settings = this.environment.settings.current;
    if (this.#cached?.settings !== settings) {
      const { timeoutMs = TIMEOUT_MS, concurrency = shortLine.capacity, retry = true, hedge = true } = this.declared;
      const declared = { timeoutMs: settings.pageTime * timeoutMs, concurrency, retry, hedge, isForcedOpen: false };
      this.#cached = { settings, policy: { ...declared, ...settings.services[this.name] } };
    }
    return this.#cached.policy;
  }

  /** Whether a list's reads have a timeout. The declared timeouts of the built-in lists are meant for pages. */
  hasListTimeout(isPage: boolean): boolean {
    return (
      (this.environment.settings.current.services[this.name]?.timeoutMs ?? (isPage ? this.declared.timeoutMs : undefined)) !==
      undefined
    );
  }

  /** Protects a call. The first timeout ends the call, so that the caller has time to use a fallback. */
  protect<T>(call$: Observable<T>, options: CallTerms, mayHedge: boolean): Observable<T> {
    const { clock } = this.environment;
    // A timeout is emitted as a value, so that it also cancels the hedged attempt and is not retried.
    const attempt$ = protect(call$, { clock, circuit: this.#circuit, bulkhead: this.#bulkhead }).pipe(
      catchError((error: unknown) => (isTimeout(error) ? of(new TimedOut(error)) : throwError(() => error))),
    );
    // Only idempotent calls are retried. Even an error that had no effect may come from a write whose first step succeeded.
    const extraLoad = options.idempotent ? this.#extraLoad(mayHedge) : undefined;
    return this.unlessForcedOpen(protect(attempt$, { clock, extraLoad }, options)).pipe(
      map((reply) => {
        if (reply instanceof TimedOut) throw reply.error;
        return reply;
      }),
    );
  }

  /** Protects a read of the store. The timeout applies to each attempt, because another replica may be faster. */
  protectEachAttempt<T>(call$: Observable<T>, options: CallTerms, mayHedge: boolean): Observable<T> {
    const { clock } = this.environment;
    const protection = { clock, circuit: this.#circuit, bulkhead: this.#bulkhead, extraLoad: this.#extraLoad(mayHedge) };
    return this.unlessForcedOpen(protect(call$, protection, options));
  }

  /**
   * Applies only the circuit `NAME.direct`, to a call that must run until its deadline. The circuit counts a hanging call, but does
   * not end it, so a slow success stays a success and a write keeps its retry token.
   */
  protectWithoutTimeout<T>(call$: Observable<T>): Observable<T> {
    const { makeCircuit, settings } = this.environment;
    const circuit = (this.#directCircuit ??= makeCircuit(`${this.name}.direct`, directPolicy(this.declared, settings)));
    return new Observable<T>((subscriber) => {
      const reply$ = new ReplaySubject<T>(1);
      const started$ = defer(() => {
        subscriber.add(call$.subscribe(reply$));
        return reply$;
      });
      return circuit
        .protect(started$)
        .pipe(catchError((error: unknown) => (isTimeout(error) ? reply$ : throwError(() => error))))
        .subscribe(subscriber);
    });
  }

  /** Applies only the bulkhead and the deadline. */
  limit<T>(call$: Observable<T>, options: CallTerms): Observable<T> {
    return this.unlessForcedOpen(protect(call$, { clock: this.environment.clock, bulkhead: this.#bulkhead }, options));
  }

  /** Returns `call$`, or a CIRCUIT_OPEN error if an operator has opened the circuit. */
  unlessForcedOpen<T>(call$: Observable<T>): Observable<T> {
    if (!this.policy.isForcedOpen) return call$;
    const { name } = this;
    const details = { circuit: name, state: 'open', retryAfterMs: this.#circuit.policy.openMs };
    return throwError(() => {
      this.#forcedRejections++;
      return new TriptychError('CIRCUIT_OPEN', `circuit ${name} is held open by the setting service.${name}.circuit`, details);
    });
  }

  directStatistics(): CircuitStatistics | undefined {
    return this.#directCircuit?.statistics();
  }

  statistics(): { readonly circuit: CircuitStatistics; readonly bulkhead: BulkheadStatistics } {
    const { state, totals, ...others } = this.#circuit.statistics();
    return {
      circuit: {
        ...others,
        state: this.policy.isForcedOpen ? 'open' : state,
        totals: { ...totals, rejected: totals.rejected + this.#forcedRejections },
      },
      bulkhead: this.#bulkhead.statistics(),
    };
  }

  stop(): void {
    this.#circuit.stop();
    this.#directCircuit?.stop();
  }

  #extraLoad(mayHedge: boolean): NonNullable<Protection['extraLoad']> {
    const { timeoutMs, retry, hedge } = this.policy;
    return {
      budget: this.budget,
      random: this.environment.random,
      retry: retry ? briefRetry : undefined,
      hedge: hedge && mayHedge ? { delayMs: timeoutMs / 2 } : undefined,
    };
  }
}

class TimedOut {
  constructor(readonly error: unknown) {}
}

const isTimeout = (error: unknown): boolean => error instanceof TriptychError && error.code === 'CIRCUIT_TIMEOUT';

function directPolicy({ openMs = serviceRead.openMs }: ServicePolicy, settings: ClientEnvironment['settings']): CircuitPolicy {
  return {
    ...serviceRead,
    volumeThreshold: VOLUME_THRESHOLD,
    openMs,
    slow: undefined,
    // The gateway's admission control limits the concurrency.
    capacity: Number.MAX_SAFE_INTEGER,
    get timeoutMs(): number {
      return HANGING_SHARE * settings.current.requestTimeoutMs;
    },
  };
}

function circuitPolicy(declared: ServicePolicy, current: () => PolicyInForce): CircuitPolicy {
  const { timeoutMs = TIMEOUT_MS, slowMs, openMs = serviceRead.openMs } = declared;
  const slow = (callMs: number): CircuitPolicy['slow'] => ({
    rateThreshold: 0.5,
    get callMs(): number {
      return (callMs * current().timeoutMs) / timeoutMs;
    },
  });
  return {
    ...serviceRead,
    volumeThreshold: VOLUME_THRESHOLD,
    openMs,
    slow: slowMs === undefined ? undefined : slow(slowMs),
    // The bulkhead limits the concurrency.
    capacity: Number.MAX_SAFE_INTEGER,
    get timeoutMs(): number {
      return current().timeoutMs;
    },
  };
}
