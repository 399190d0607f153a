import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { paceOf, turnsOf, waitMs } from './pace.js';

it('copies only between the given times of the day, also over midnight', () => {
  const night = paceOf(undefined, '22:00-06:00');
  const hours = [0, 5, 6, 12, 21, 22, 23].map((hour) => waitMs(night, 60 * hour) / 3_600_000);
  expect(hours).toEqual([0, 0, 16, 10, 1, 0, 0]);
  expect([11, 13, 18].map((hour) => waitMs(paceOf(undefined, '12:30-14:00'), 60 * hour) / 60_000)).toEqual([90, 0, 18.5 * 60]);
  expect(waitMs(paceOf(undefined, undefined), 5)).toBe(0);
});

it('reads no more lists a second than allowed', () => {
  const clock = new SimClock();
  const turn = turnsOf(paceOf('10', undefined), clock);
  let turns = 0;
  for (let list = 0; list < 100; list++) turn().subscribe(() => turns++);
  clock.advance(1_950);
  expect(turns).toBe(20);
  clock.advance(60_000);
  expect(turns).toBe(100);
});

it.each([
  ['0', undefined],
  ['fast', undefined],
  [undefined, '22:00'],
  [undefined, '25:00-06:00'],
  [undefined, '6:00-06:00'],
  [undefined, 'night'],
])('refuses --rate %s --between %s', (rate, between) => {
  expect(() => paceOf(rate, between)).toThrow(/expected/);
});
