/** A new poll fails this test. quiet-cluster.release-spec.ts continues up to 288 processes. */
import { it } from 'vitest';
import { expectQuietBudget } from './quiet-budget.js';

it.each([3, 12] as const)('%i active hosts without requests keep to their budget of timers and messages', async (hosts) => {
  await expectQuietBudget(hosts);
});
