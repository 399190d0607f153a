/** The driver's hedging and retry policies. Both are safe because a repeated write keeps its original timestamp. */
import { type Client, errors, policies, type types } from 'cassandra-driver';

/** The hedging budget: a long-term rate and a burst size. More hedging would add load to a cluster that is already overloaded. */
const HEDGES_PER_CALL = 0.05;
const HEDGES_SAVED_MAX = 10;

/** Sends a request to a second coordinator when the first is slow, for at most one request in twenty. */
export class HedgeWithinBudget implements policies.speculativeExecution.SpeculativeExecutionPolicy {
  #budget = HEDGES_SAVED_MAX;

  /** @param afterMs how long to wait for the first coordinator */
  constructor(private readonly afterMs: number) {}

  init(_client: Client): void {}

  shutdown(): void {}

  getOptions(): Map<string, object> {
    return new Map();
  }

  /** The driver calls `nextExecution` once when it sends a request, and again after it has sent the hedge. */
  newPlan(): { nextExecution: () => number } {
    this.#budget = Math.min(HEDGES_SAVED_MAX, this.#budget + HEDGES_PER_CALL);
    let isPlanned = false;
    const nextExecution = (): number => {
      if (isPlanned) {
        this.#budget--;
        return -1;
      }
      isPlanned = this.#budget >= 1;
      return isPlanned ? this.afterMs : -1;
    };
    return { nextExecution };
  }
}

/**
 * Retries on the next node until the query plan is exhausted, so that the final error includes every node's outcome. This matters
 * because one node may have applied a write that the next node rejects. A request that timed out is not retried, because the
 * caller is no longer waiting.
 */
export class RetryInTime extends policies.retry.RetryPolicy {
  override onRequestError(
    info: policies.retry.OperationInfo,
    consistency: types.consistencies,
    error: Error,
  ): policies.retry.DecisionInfo {
    return error instanceof errors.OperationTimedOutError ? this.rethrowResult() : super.onRequestError(info, consistency, error);
  }

  /** By default, the driver gives up after the second rejection, even if the first node is still working on the request. */
  override onUnavailable(_info: policies.retry.OperationInfo, consistency: types.consistencies): policies.retry.DecisionInfo {
    return this.retryResult(consistency, false);
  }
}
