import { expect, it } from 'vitest';
import { RateLimit } from './rate-limit.js';

it('allows one burst, however long it was idle, and then spaces its callers evenly', () => {
  const limit = new RateLimit(10, 200);
  for (const nowMs of [0, 60_000]) {
    expect(limit.isIdle(nowMs)).toBe(true);
    expect([1, 1, 1, 1, 5, 1].map((amount) => limit.reserve(amount, nowMs))).toEqual([0, 0, 0, 100, 200, 700]);
    expect([limit.waitMs(nowMs + 800), limit.isIdle(nowMs + 800)]).toEqual([0, false]);
  }
});

it('a higher rate shortens the wait for what was spent, and a lower rate does not lengthen it', () => {
  const limit = new RateLimit(1);
  limit.spend(8, 0);
  const waitsMs = [4, 2, Infinity].map((perSecond) => (limit.setRate(perSecond, 0), limit.waitMs(0)));
  expect(waitsMs).toEqual([2_000, 2_000, 0]);
});

it('a limit that is lifted before its first use lets everything pass', () => {
  const limit = new RateLimit(1);
  limit.setRate(Infinity, 0);
  expect([limit.reserve(1e9, 0), limit.waitMs(0)]).toEqual([0, 0]);
});
