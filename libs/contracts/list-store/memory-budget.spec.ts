import { expect, it } from 'vitest';
import { MemoryBudget, NoRoom } from './memory-budget.js';

it('serves large claims in order, lets small ones pass them, and serves one that exceeds the budget', () => {
  const budget = new MemoryBudget(6_400);
  const served: string[] = [];
  const waiting = (name: string, bytes: number) => {
    const claim = budget.claim();
    return { claim, subscription: claim.reserve(bytes).subscribe(() => served.push(name)) };
  };
  const first = waiting('first', 4_000);
  const [left, huge] = [waiting('left', 2_000), waiting('huge', 9_000), waiting('last', 200)];
  expect(() => budget.claim().require(200)).toThrow(NoRoom);
  expect([budget.claim().tryHold(100), budget.isExhausted, served]).toEqual([true, true, ['first']]);
  left.subscription.unsubscribe();
  first.claim.hold(0);
  expect(served).toEqual(['first', 'huge']);
  huge.claim.hold(0);
  expect([served, budget.heldBytes, budget.isExhausted]).toEqual([['first', 'huge', 'last'], 300, false]);
});
