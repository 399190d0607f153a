/** Setup file for tests with real processes. Starts the stall monitor, and concludes on each test's failed requests. */
import { afterAll, afterEach } from 'vitest';
import { current, RequestJudge } from './failed-requests.js';
import { StallMonitor } from './stall-monitor.js';

// Files that share a worker share its monitor.
const monitor = current.judge.monitor ?? (await StallMonitor.start());
current.judge = new RequestJudge(monitor);

function conclude(): void {
  const { judge } = current;
  current.judge = new RequestJudge(monitor);
  const summary = judge.conclude();
  if (summary !== null) console.log(summary);
}

// The requests of `beforeAll` count toward the first test.
afterEach(conclude);
afterAll(conclude);
