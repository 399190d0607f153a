import fc from 'fast-check';
import { expect, it } from 'vitest';
import { ticksIfAsleep } from './process-state.js';

const ticksOf = (name: string, state: string): number | null =>
  ticksIfAsleep(
    7,
    (file) => `7 (${name}) ${file.includes('/8/') ? state : 'S'} 1 7 7 0 -1 4194304 900 0 3 0 120 30 4 5 20 0 11 0 5000\n`,
    () => ['7', '8'],
  );

it('a process has ticks only while all its threads are asleep or stopped, whatever its name', () =>
  fc.assert(
    fc.property(fc.oneof(fc.string(), fc.constant('a) R (b')), (name) => {
      expect(['S', 'T', 'R', 'D', 'Z'].map((state) => ticksOf(name, state))).toEqual([300, 300, null, null, null]);
    }),
  ));

it('a process whose state cannot be read has no ticks', () => {
  expect(ticksIfAsleep(-1)).toBeNull();
  expect(
    ticksIfAsleep(
      7,
      () => '7 (node) S 1',
      () => ['7'],
    ),
  ).toBeNull();
});
