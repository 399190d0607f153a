/** Setup file for tests with real processes. Starts the stall witness, and prints each test's count of failed requests. */
import { afterEach, beforeEach } from 'vitest';
import { excusedMsOf, takeSummary, workersWitness } from './failed-requests.js';

const witness = await workersWitness();
let fromMs = 0;

beforeEach(() => void (fromMs = Date.now()));

afterEach(() => {
  const summary = takeSummary();
  if (summary === null) return;
  const period = { fromMs, toMs: Date.now() };
  const seconds = (ms: number): string => (ms / 1_000).toFixed(1);
  const stalledMs = excusedMsOf(witness.stalls, period);
  console.log(`${summary}; stalls cover ${seconds(stalledMs)} of ${seconds(period.toMs - fromMs)} s`);
});
