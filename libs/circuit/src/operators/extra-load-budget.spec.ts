import * as fc from 'fast-check';
import { NEVER } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { times } from '../testing/circuit-scene.js';
import { ExtraLoadBudget, earning, tenPercentMore } from './extra-load-budget.js';

describe('the extra-load budget', () => {
  it('allows its burst, then one extra attempt per ten calls', () => {
    const budget = new ExtraLoadBudget({ perCall: 0.1, burst: 2 });
    expect([budget.spend('retry'), budget.spend('hedge'), budget.spend('retry')]).toEqual([true, true, false]);
    times(9, () => budget.earn());
    expect(budget.spend('retry')).toBe(false);
    budget.earn();
    expect([budget.spend('hedge'), budget.spend('hedge')]).toEqual([true, false]);
    expect(budget.statistics()).toEqual({ calls: 10, retries: 1, hedges: 2, refused: 3 });
  });

  it('saves up no more than its burst', () => {
    const budget = new ExtraLoadBudget({ perCall: 0.5, burst: 3 });
    times(1_000, () => budget.earn());
    expect(Array.from({ length: 5 }, () => budget.spend('retry'))).toEqual([true, true, true, false, false]);
  });

  it('adds at most a tenth to a million calls that all fail and are retried whenever allowed', () => {
    const budget = new ExtraLoadBudget(tenPercentMore);
    times(1_000_000, () => {
      budget.earn();
      while (budget.spend('retry'));
    });
    const { calls, retries } = budget.statistics();
    expect(calls).toBe(1_000_000);
    // The budget starts full, so what the first call earns is lost.
    expect(retries).toBe(100_000 + tenPercentMore.burst - 1);
  });

  it('keeps its bound between any two moments, and allows an attempt whenever it has a whole token', async () => {
    const policies = fc.record({ perCall: fc.constantFrom(0.05, 0.1, 0.3, 1 / 3, 1), burst: fc.integer({ min: 1, max: 5 }) });
    await fc.assert(
      fc.property(policies, fc.array(fc.boolean(), { minLength: 50, maxLength: 300 }), (policy, steps) => {
        const budget = new ExtraLoadBudget(policy);
        let model = policy.burst;
        // In any interval, the tokens spent exceed the tokens earned by at most the burst.
        let beyond = 0;
        let lowest = 0;
        for (const isCall of steps) {
          if (isCall) {
            budget.earn();
            model = Math.min(policy.burst, model + policy.perCall);
            beyond -= policy.perCall;
          } else {
            const isPaid = budget.spend('retry');
            // The model counts in floating point, so allow for rounding.
            if (Math.abs(model - 1) > 1e-3) expect(isPaid).toBe(model >= 1);
            model -= isPaid ? 1 : 0;
            beyond += isPaid ? 1 : 0;
          }
          lowest = Math.min(lowest, beyond);
          expect(beyond - lowest).toBeLessThanOrEqual(policy.burst + 1e-3);
        }
      }),
    );
  });

  it('earns once per subscription, and nothing without one', () => {
    const budget = new ExtraLoadBudget(tenPercentMore);
    const call$ = NEVER.pipe(earning(budget));
    expect(budget.statistics().calls).toBe(0);
    times(3, () => call$.subscribe().unsubscribe());
    expect(budget.statistics().calls).toBe(3);
  });

  it.each([
    { perCall: 0, burst: 1 },
    { perCall: 1.1, burst: 1 },
    { perCall: 0.1, burst: 0 },
    { perCall: 0.1, burst: 1.5 },
  ])('refuses an invalid policy: %o', (policy) => expect(() => new ExtraLoadBudget(policy)).toThrow(/perCall|burst/));
});
