/**
 * Applies these operators, from the caller inwards: deadline, extra-load budget, retry, hedge, bulkhead, circuit. The budget earns
 * credit once for each call. With a collapser, protect the batch call.
 *
 * The reason for the position of each operator, outermost first. The caller applies the first four.
 * - `withFallback`: It must cover every failure, including the deadline.
 * - `LastAnswers`: It must not remember fallback values.
 * - `RequestCache`: A hit needs no further work.
 * - `Collapser`: A failed batch counts as one failure.
 * - `withDeadline`: The deadline spans all attempts.
 * - `withRetry`: A hedged call counts as one attempt.
 * - `withHedge`: Each attempt needs its own place in the bulkhead.
 * - `Bulkhead`: Time in the queue must not make the service look slow.
 * - `Circuit`: It must measure only the service.
 */
import { inCallerContext } from '@app/caller-context';
import type { Clock, Random } from '@app/time';
import type { Observable } from 'rxjs';
import type { Circuit } from '../circuit.js';
import { throughBulkhead, type Bulkhead } from './bulkhead.js';
import { earning, type ExtraLoadBudget } from './extra-load-budget.js';
import { withHedge, type HedgePolicy } from './with-hedge.js';
import { withRetry, type RetryPolicy } from './with-retry.js';
import { withDeadline } from './with-timeout.js';

/** The protection for calls to one dependency. Create it once. Omitted parts are not applied. */
export interface Protection {
  readonly clock: Clock;
  readonly circuit?: Circuit;
  readonly bulkhead?: Bulkhead;
  /** Retries and hedges; the budget is shared by the whole process. */
  readonly extraLoad?: {
    readonly budget: ExtraLoadBudget;
    readonly random: Random;
    readonly retry?: RetryPolicy;
    readonly hedge?: HedgePolicy;
  };
}

export interface CallTerms {
  /** Monotonic time in ms (`CallContext.deadlineMs`). By default, there is no deadline. */
  readonly deadlineMs?: number;
  /** Default: false. A call that is not idempotent is never hedged, and is retried only if it is known to have had no effect. */
  readonly idempotent?: boolean;
}

/**
 * Cold: each subscription is one call. Unsubscribing tears down all of its attempts, and does not count against the dependency.
 * Attempts, notifications and teardown run in the subscriber's async context.
 * Adds the errors DEADLINE_EXCEEDED, CIRCUIT_OPEN, CIRCUIT_SATURATED and CIRCUIT_TIMEOUT.
 */
export function protect<T>(call$: Observable<T>, protection: Protection, options: CallTerms = {}): Observable<T> {
  const { clock, circuit, bulkhead, extraLoad } = protection;
  const { deadlineMs = Infinity, idempotent = false } = options;
  let protected$ = inCallerContext(call$);
  if (circuit) protected$ = circuit.protect(protected$);
  if (bulkhead) protected$ = protected$.pipe(throughBulkhead(bulkhead));
  if (extraLoad) {
    const { budget, random, retry, hedge } = extraLoad;
    if (hedge && idempotent) protected$ = protected$.pipe(withHedge(hedge, { clock, budget }));
    if (retry) protected$ = protected$.pipe(withRetry(retry, { idempotent, deadlineMs }, { clock, random, budget }));
    protected$ = protected$.pipe(earning(budget));
  }
  return protected$.pipe(withDeadline(clock, deadlineMs));
}
