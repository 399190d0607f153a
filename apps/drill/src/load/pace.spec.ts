import { expect, it } from 'vitest';
import { pace } from './pace.js';

it('keeps concurrent callers together below the rate', async () => {
  const next = pace(1_000);
  const startMs = performance.now();
  await Promise.all(Array.from({ length: 52 }, next));
  // Timers can fire a little early, but a slow machine only makes this later.
  expect(performance.now() - startMs).toBeGreaterThan(40);
});
