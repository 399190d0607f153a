import type { Operation, WatermarkSample } from '@app/history';
import { expect, it } from 'vitest';
import { evidence, span, START_MS } from '../testing/made-up-run.js';
import { DEFAULT_GOALS, judgeGoals } from './slo.js';
import { judge } from './verdict.js';

const base = { user: 'bob', level: 'QUORUM', outcome: 'acknowledged' } as const;
const during = (ms: number) => ({ id: `at-${ms}`, session: `at-${ms}`, startMs: START_MS + ms, endMs: START_MS + ms + 1 });
const add = (film: string, ms: number): Operation => ({ ...base, ...during(ms), kind: 'add', film, regions: ['region-2'] });
const read = (films: string[], ms: number): Operation => ({ ...base, ...during(ms), kind: 'read', films, regions: ['region-1'] });
const sample = (region: 1 | 2, atMs: number, watermarkMs: number): WatermarkSample => ({
  region: `region-${region}`,
  from: `region-${3 - region}`,
  atMs: START_MS + atMs,
  watermarkMs: START_MS + watermarkMs,
});
const BEFORE = sample(1, 9_000, 4_000);
const AFTER = [sample(1, 25_000, 21_000), sample(2, 27_000, 22_000)];

/** region-2 acknowledges an add before the watermark and one after it, and is dead from 10 s to 14 s. */
function judged(reads: readonly Operation[], watermarks = [BEFORE, ...AFTER]) {
  const made = evidence({
    spans: [span({ kind: 'kill', target: 'region-2' }, 10_000, 14_000, [])],
    history: [add('old', 3_000), add('new', 9_900), ...reads],
  });
  return judge({ ...made, watermarks, plan: { ...made.plan, regions: ['region-1', 'region-1', 'region-2'] } });
}

it('measures the loss window and the time to catch up', () => {
  const { figures, violations, faultsOfTheDrill } = judged([read(['old'], 11_000), read(['old', 'new'], 30_000)]);
  expect([violations, faultsOfTheDrill]).toEqual([[], []]);
  expect(figures).toMatchObject({
    'regions.watermarkAgeMs': 6_000,
    'regions.writesBeforeWatermark': 1,
    'regions.caughtUpAfterMs': 13_000,
  });
});

it.each([
  ['older than the watermark, while its region is dead', read([], 11_000)],
  ['of any age, after its region has returned', read(['old'], 30_000)],
])('reports a missing add that is %s', (_, missing) => expect(judged([missing]).figures['promises.addsLost']).toBe(1));

it('does not pass if one direction never catches up', () => {
  const { figures, faultsOfTheDrill } = judged([], [BEFORE, AFTER[0]!]);
  const missed = judgeGoals('region-loss', figures, DEFAULT_GOALS).filter(({ passed }) => !passed);
  expect(missed.map(({ figure }) => figure)).toEqual(['regions.caughtUpAfterMs']);
  expect(faultsOfTheDrill).toEqual(['the watermarks did not pass the last write']);
});

it('is inconclusive if the watermark covered no write before the fault', () =>
  expect(judged([], AFTER).faultsOfTheDrill).toEqual(['no watermark covered a write of the faulty region']));
