/** Marble tests for operators that take a `Clock`, with any test runner. Each character is one millisecond. */
import { deepEqual } from 'node:assert/strict';
import { TestScheduler, type RunHelpers } from 'rxjs/testing';
import type { Clock } from '@app/time';

export interface MarbleHelpers extends RunHelpers {
  readonly clock: Clock;
}

export function marbles(draw: (helpers: MarbleHelpers) => void): void {
  const scheduler = new TestScheduler((actual, expected) => deepEqual(actual, expected));
  scheduler.run((helpers) => draw({ ...helpers, clock: clockOf(scheduler) }));
}

function clockOf(scheduler: TestScheduler): Clock {
  return {
    wallMs: () => scheduler.now(),
    monotonicMs: () => scheduler.now(),
    after(delayMs, task) {
      const scheduled = scheduler.schedule(task, delayMs);
      return () => scheduled.unsubscribe();
    },
  };
}
