/** Setup file for tests with real processes. Starts the stall witness, and concludes on each test's failed requests. */
import { afterAll, afterEach } from 'vitest';
import { current, RequestJudge } from './failed-requests.js';
import { StallWitness } from './stall-witness.js';

// Files that share a worker share its witness.
const witness = current.judge.witness ?? (await StallWitness.start());
current.judge = new RequestJudge(witness);

function conclude(): void {
  const { judge } = current;
  current.judge = new RequestJudge(witness);
  const summary = judge.conclude();
  if (summary !== null) console.log(summary);
}

// The requests of `beforeAll` count toward the first test.
afterEach(conclude);
afterAll(conclude);
