import { assert, type CallContext, type Principal, type Priority } from '@app/contracts';
import type { ScopedContext } from '@app/services';
import type { RequestScope } from './request-scope.js';

/**
 * The context of an HTTP request. Pass it to each service call, which then gets the request's deadline, trace, principal,
 * consistency level and tokens. It is an argument because ambient context gets lost across Observables and timers.
 */
export class RequestContext implements ScopedContext {
  readonly deadlineMs: number;
  readonly traceId: string;
  declare readonly span?: string;
  readonly priority: Priority;
  readonly principal: Principal;

  /** @param startMs the time from which `by` counts, in ms on the same monotonic clock as the deadline */
  constructor(
    { deadlineMs, traceId, span, priority, principal }: CallContext,
    readonly scope: RequestScope,
    readonly startMs: number,
    private readonly endMs = deadlineMs,
  ) {
    this.deadlineMs = deadlineMs;
    this.traceId = traceId;
    if (span !== undefined) this.span = span;
    this.priority = priority;
    this.principal = principal;
  }

  /**
   * Returns the same context with an earlier deadline, which reserves time for later calls and for the response.
   * @param share a fraction of the request's time, counted from its start, in (0, 1]
   * @throws InvariantViolation if `share` is out of range
   */
  by(share: number): RequestContext {
    assert(share > 0 && share <= 1, `a share of the time must be in (0, 1], not ${share}`);
    const { scope, startMs, endMs, traceId, span, priority, principal } = this;
    return new RequestContext(
      { deadlineMs: startMs + share * (endMs - startMs), traceId, span, priority, principal },
      scope,
      startMs,
      endMs,
    );
  }

  /** Leaves out the scope, so that a logged context contains no session data. */
  toJSON(): CallContext {
    const { deadlineMs, traceId, span, priority, principal } = this;
    return { deadlineMs, traceId, span, priority, principal };
  }
}
