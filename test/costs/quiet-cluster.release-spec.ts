/** To print the counts: `TRIPTYCH_PRINT=1 npx vitest run --mode long test/costs/quiet-cluster`. */
import { it } from 'vitest';
import { expectQuietBudget } from './quiet-budget.js';

it.each([48, 144] as const)('%i active hosts without requests keep to their budget of timers and messages', async (hosts) => {
  await expectQuietBudget(hosts);
});
