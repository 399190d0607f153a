import { expect, it } from 'vitest';
import { Stamps } from './stamps.js';

it('stamps rise even when the clock stands still or goes back', () => {
  let nowMs = 5_000;
  const stamps = new Stamps({ wallMs: () => nowMs });
  const made = [stamps.next(0), stamps.next(0, 3), stamps.next(0)];
  nowMs = 1_000;
  made.push(stamps.next(0));
  expect(made).toEqual([5_000_000, 5_000_001, 5_000_004, 5_000_005]);
});

it('a stamp is higher than what was read, which does not raise those of other rows', () => {
  const stamps = new Stamps({ wallMs: () => 5_000 });
  const hourAhead = 3_605_000_000;
  expect([stamps.next(hourAhead), stamps.next(0)]).toEqual([hourAhead + 1, 5_000_001]);
});

it('writes that have read the same head get different stamps, also when it is ahead of the clock', () => {
  const stamps = new Stamps({ wallMs: () => 5_000 });
  const head = 3_605_000_000;
  const firsts = [1, 200, 1, 1].map((count) => stamps.next(head, count));
  expect(firsts.map((first) => first - head)).toEqual([1, 2, 202, 203]);
});
