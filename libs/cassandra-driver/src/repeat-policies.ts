/** When the driver repeats a call by itself. Both are safe, because a repeated write has the timestamp of the first. */
import { type Client, errors, policies, type types } from 'cassandra-driver';

/** Hedges for each call, in the long run, and at once after a quiet time. More would add load to a Cassandra that is slow because of it. */
const HEDGES_PER_CALL = 0.05;
const HEDGES_SAVED_MAX = 10;

/** Asks a second coordinator when the first one is late: for at most one call in twenty. */
export class HedgeWithinBudget implements policies.speculativeExecution.SpeculativeExecutionPolicy {
  #budget = HEDGES_SAVED_MAX;

  /** @param afterMs how late the first one has to be */
  constructor(private readonly afterMs: number) {}

  init(_client: Client): void {}

  shutdown(): void {}

  getOptions(): Map<string, object> {
    return new Map();
  }

  /** The driver asks once when it sends a call, and once more when it has sent the hedge. */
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
 * Tries the next node when one fails, until all nodes of the plan were tried, so that the error tells of each: one of them may have done what the
 * next one refuses. But not when the time of the call is over: nobody waits for the answer any more.
 */
export class RetryInTime extends policies.retry.RetryPolicy {
  override onRequestError(
    info: policies.retry.OperationInfo,
    consistency: types.consistencies,
    error: Error,
  ): policies.retry.DecisionInfo {
    return error instanceof errors.OperationTimedOutError ? this.rethrowResult() : super.onRequestError(info, consistency, error);
  }

  /** By default the driver would give up after the second refusal, also while the first node still works on the call. */
  override onUnavailable(_info: policies.retry.OperationInfo, consistency: types.consistencies): policies.retry.DecisionInfo {
    return this.retryResult(consistency, false);
  }
}
