/** Turns the options of `@Protect` into operators, with the circuits, bulkheads and budget of one application. */
import { Inject, Injectable } from '@nestjs/common';
import { assert } from '@app/contracts';
import { type Clock, systemClock, systemRandom } from '@app/time';
import { EMPTY, identity, type MonoTypeOperatorFunction } from 'rxjs';
import { CircuitRegistry } from '../circuit-registry.js';
import { Bulkhead, type BulkheadPolicy, shortLine } from '../operators/bulkhead.js';
import { ExtraLoadBudget, tenPercentMore } from '../operators/extra-load-budget.js';
import { protect, type Protection } from '../operators/protect.js';
import type { HedgePolicy } from '../operators/with-hedge.js';
import { briefRetry, type RetryPolicy } from '../operators/with-retry.js';
import { withTimeout } from '../operators/with-timeout.js';
import { CIRCUIT_OPTIONS, type CircuitModuleOptions } from './circuit-options.js';

export interface MethodPolicy {
  /** Timeout of each attempt, in ms, > 0. The circuit's `timeoutMs` is both the default and the maximum. */
  readonly timeoutMs?: number;
  /**
   * Whether the method is safe to repeat. Required with `retry` or `hedge`, because an attempt that timed out may still take effect.
   * If false, a call is retried only after an error that shows that it had no effect.
   */
  readonly idempotent?: boolean;
  /**
   * Calls the method again after a failure. Defaults: 3 attempts, a `backoffMs` of 20, and a
   * `backoffMaxMs` of four times `backoffMs`.
   */
  readonly retry?: boolean | Partial<RetryPolicy>;
  /** Starts a second, concurrent call if the first call is slow. Requires `idempotent: true`. */
  readonly hedge?: HedgePolicy;
  /** Limits the concurrent calls of this method, across all instances of its class. Defaults: `shortLine`. */
  readonly bulkhead?: Partial<BulkheadPolicy>;
}

/** Identifies one decorated method. */
export interface ProtectedMethod extends MethodPolicy {
  readonly circuit: string;
  /** `Class.method`, for error messages. */
  readonly name: string;
}

@Injectable()
export class MethodProtections {
  readonly #operators = new Map<ProtectedMethod, MonoTypeOperatorFunction<unknown>>();
  readonly #clock: Clock;
  readonly #budget: ExtraLoadBudget;

  constructor(
    @Inject(CircuitRegistry) private readonly circuits: CircuitRegistry,
    @Inject(CIRCUIT_OPTIONS) { clock = systemClock, extraLoad = tenPercentMore }: CircuitModuleOptions,
  ) {
    this.#clock = clock;
    this.#budget = new ExtraLoadBudget(extraLoad);
  }

  /** @throws InvariantViolation if the method's policy is invalid */
  operatorOf(method: ProtectedMethod): MonoTypeOperatorFunction<unknown> {
    if (!this.#operators.has(method)) this.#operators.set(method, this.#create(method));
    return this.#operators.get(method)!;
  }

  #create(method: ProtectedMethod): MonoTypeOperatorFunction<unknown> {
    const { name, circuit: circuitName, timeoutMs, idempotent, retry, hedge, bulkhead } = method;
    assert(
      !hedge || idempotent === true,
      `hedge can run ${name} twice for one call. If that is safe, add idempotent: true to its @Protect; otherwise, remove hedge`,
    );
    assert(
      !retry || idempotent !== undefined,
      `retry can run ${name} again after it has taken effect. If that is safe, add idempotent: true to its @Protect; ` +
        'otherwise, add idempotent: false',
    );
    const clock = this.#clock;
    const circuit = this.circuits.circuit(circuitName);
    const { timeoutMs: longestMs, timeoutUntil: until } = circuit.policy;
    assert(
      timeoutMs === undefined || timeoutMs <= longestMs,
      `the timeoutMs of ${name} exceeds the ${longestMs} ms of its circuit; ` +
        `raise policies.${circuitName}.timeoutMs in CircuitModule`,
    );
    // The method's timeout is inside the circuit, so that the circuit counts it.
    const timed = timeoutMs === undefined ? identity : withTimeout(clock, circuitName, { timeoutMs, until });
    const protection: Protection = {
      clock,
      circuit,
      bulkhead: bulkhead && new Bulkhead(circuitName, { ...shortLine, ...bulkhead }, clock),
      extraLoad: { budget: this.#budget, random: systemRandom, retry: retry ? retryPolicyOf(retry) : undefined, hedge },
    };
    const operator: MonoTypeOperatorFunction<unknown> = (call$) => protect(timed(call$), protection, { idempotent });
    // Applying the operator validates the retry and hedge policies now, instead of at the first call.
    operator(EMPTY);
    return operator;
  }
}

function retryPolicyOf(retry: true | Partial<RetryPolicy>): RetryPolicy {
  const given = retry === true ? {} : retry;
  return { ...briefRetry, backoffMaxMs: 4 * (given.backoffMs ?? briefRetry.backoffMs), ...given };
}
