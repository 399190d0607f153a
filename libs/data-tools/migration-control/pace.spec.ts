import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { permitsOf, waitMs } from './pace.js';

it('copies only between the given times of the day, also over midnight', () => {
  const night = { from: 22 * 60, to: 6 * 60 };
  const hours = [0, 5, 6, 12, 21, 22, 23].map((hour) => waitMs(night, 60 * hour) / 3_600_000);
  expect(hours).toEqual([0, 0, 16, 10, 1, 0, 0]);
  expect([11, 13, 18].map((hour) => waitMs({ from: 12.5 * 60, to: 14 * 60 }, 60 * hour) / 60_000)).toEqual([90, 0, 18.5 * 60]);
  expect(waitMs(undefined, 5)).toBe(0);
});

it('reads no more lists a second than allowed', () => {
  const clock = new SimClock();
  const permit = permitsOf({ listsPerSecond: 10, workers: 1 }, clock);
  let turns = 0;
  for (let list = 0; list < 100; list++) permit().subscribe(() => turns++);
  clock.advance(1_950);
  expect(turns).toBe(20);
  clock.advance(60_000);
  expect(turns).toBe(100);
});
