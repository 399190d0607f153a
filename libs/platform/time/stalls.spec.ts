import { expect, it } from 'vitest';
import { afterReading } from './stalls.js';
import { SimClock } from './sim-clock.js';

/** A process that stalls for `stallMs`: timers that fall due meanwhile run first, and what has arrived is read after them. */
function givingUpAfter100(stallMs: number) {
  const sim = new SimClock();
  const events: string[] = [];
  const after = (delayMs: number, task: () => void) => sim.after(Math.max(delayMs, stallMs - sim.monotonicMs()), task);
  const clock = { wallMs: () => sim.wallMs(), monotonicMs: () => sim.monotonicMs(), after };
  const cancel = afterReading(clock, 0, 100, () => events.push(`gave up at ${sim.monotonicMs()}`));
  sim.after(stallMs + 1, () => events.push('read'));
  return { sim, events, cancel };
}

it.each([
  [0, ['read', 'gave up at 100']],
  [110, ['gave up at 110', 'read']],
  [500, ['read', 'gave up at 510']],
])('after a stall of %i ms: %o', (stallMs, expected) => {
  const { sim, events } = givingUpAfter100(stallMs);
  sim.advance(1_000);
  expect(events).toEqual(expected);
});

it.each([50, 505])('does nothing when cancelled at %i ms', (atMs) => {
  const { sim, events, cancel } = givingUpAfter100(500);
  sim.advance(atMs);
  cancel();
  sim.advance(1_000);
  expect([events, sim.pending]).toEqual([['read'], 0]);
});
