import { expect, it } from 'vitest';
import { TimeCut } from './time-cut.js';

const after = { id: 'after', sentAtMs: 10_000 };
const before = { id: 'before', sentAtMs: 60_000 };
const HOUR_MS = 3_600_000;

/** Returns whether each group is included in a cut at 30 s. The node's clock is an hour ahead. */
function included(...groups: [wallMs: number, ...marks: { id: string; sentAtMs: number }[]][]): boolean[] {
  const cut = new TimeCut(after, before, 30_000);
  return groups.map(([wallMs, ...marks]) => cut.includes(HOUR_MS + wallMs, marks));
}

it('[B5] cuts by the time of the sender, however wrong the clock of the node is', () => {
  expect(included([5_000], [10_020, after], [11_000], [30_000], [30_500], [30_010], [60_010, before])).toEqual([
    true,
    true,
    true,
    true,
    false,
    false,
    false,
  ]);
});

it('[B5] refuses if the clock was changed between the marks', () => {
  expect(() => included([10_000, after], [20_000], [15_000])).toThrow(
    'changed by about 5 s between 1970-01-01T00:00:10.000Z and 1970-01-01T00:01:00.000Z',
  );
  expect(() => included([10_000, after], [20_000], [70_000, before])).toThrow('changed by about 10 s between');
  expect(included([99_000], [5_000], [10_000, after])).toEqual([true, true, true]);
});
