import { errors, types } from 'cassandra-driver';
import { describe, expect, it } from 'vitest';
import { HedgeWithinBudget, RetryInTime } from './retry-policies.js';

describe('the driver', () => {
  it('hedges one late call in twenty, after a quiet time ten at once', () => {
    const policy = new HedgeWithinBudget(200);
    /** Simulates `count` slow calls, and returns how many of them were hedged. */
    const late = (count: number): number => {
      let hedged = 0;
      for (let call = 0; call < count; call++) {
        const plan = policy.newPlan();
        if (plan.nextExecution() === 200 && plan.nextExecution() === -1) hedged++;
      }
      return hedged;
    };
    expect(late(10)).toBe(10);
    expect(late(400)).toBeGreaterThanOrEqual(19);
    expect(late(400)).toBeLessThanOrEqual(21);
  });

  it('spends nothing on calls that are in time', () => {
    const policy = new HedgeWithinBudget(200);
    for (let call = 0; call < 1_000; call++) expect(policy.newPlan().nextExecution()).toBe(200);
  });

  it('repeats a call at another node, unless its time is over', () => {
    const decisions = [new errors.OperationTimedOutError('late'), new Error('reset')].map(
      (error) => new RetryInTime().onRequestError({} as never, types.consistencies.localQuorum, error).decision,
    );
    expect(decisions).toEqual([0, 1]);
  });
});
