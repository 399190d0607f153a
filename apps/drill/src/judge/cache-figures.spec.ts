import { expect, it } from 'vitest';
import { cacheResultOf } from '../load/action.js';
import type { Sample } from '../load/sample.js';
import { evidence, quietSamples, span, START_MS } from '../testing/made-up-run.js';
import { DEFAULT_GOALS, judgeGoals } from './slo.js';
import { judge } from './verdict.js';

type Result = Sample['cache'];

/** cache-b is dead from 10 s to 14 s. The arguments are what the clients of zone-b see, and all other clients get hits. */
function judged(before: Result, during: Result, after: Result) {
  const resultAt = (ms: number): Result => (ms < 10_000 ? before : ms < 14_000 ? during : after);
  const samples = quietSamples().map((one): Sample => ({
    ...one,
    cache: one.zone === 1 ? resultAt(one.dueMs - START_MS) : 'hit',
  }));
  const verdict = judge(evidence({ samples, spans: [span({ kind: 'kill', target: 'cache-b' }, 10_000, 14_000, [])] }));
  const missed = judgeGoals('cache-zone-loss', verdict.figures, DEFAULT_GOALS).filter(({ passed }) => !passed);
  return { figures: verdict.figures, missed: missed.map(({ figure }) => figure), gaps: verdict.faultsOfTheDrill };
}

it('passes if another zone serves the reads of the lost cache', () =>
  expect(judged('hit', 'other-zone', 'hit')).toMatchObject({
    figures: { 'cache.hitRateBefore': 1, 'cache.hitRateDuring': 1, 'cache.hitRateAfter': 1, 'cache.hitRateDrop': 0 },
    missed: [],
    gaps: [],
  }));

it.each<[Result, Result]>([
  ['unavailable', 'hit'],
  ['other-zone', 'miss'],
])('fails if the reads of a zone are %s during the fault, and a %s after it', (during, after) => {
  const { figures, missed, gaps } = judged('hit', during, after);
  expect(figures['cache.hitRateDrop']).toBeCloseTo(1 / 3);
  expect([missed, gaps]).toEqual([['cache.hitRateDrop'], []]);
});

it('is inconclusive if the cache was cold, unaffected or unused', () => {
  expect(judged('miss', 'unavailable', 'hit').gaps).toEqual([expect.stringContaining('was not warm')]);
  expect(judged('hit', 'hit', 'hit').gaps).toEqual([expect.stringContaining('no read needed the faulty cache')]);
  const unused = judge(evidence({ spans: [span({ kind: 'kill', target: 'cache-b' }, 10_000, 14_000, [])] }));
  expect(unused.faultsOfTheDrill).toEqual([expect.stringContaining('only 0 responses before the fault')]);
});

it.each([
  ['favorites.count; hit; ttl=3', 'hit'],
  ['favorites.count; hit; detail=stale; ttl=-2', 'hit'],
  ['favorites.count; hit; detail=other-zone; ttl=3', 'other-zone'],
  ['hit; fwd=miss; collapsed', 'miss'],
  ['offers.forFilm; hit, favorites.count; fwd=miss', 'miss'],
  ['favorites.count; fwd=bypass; detail=unavailable', 'unavailable'],
])('reads "%s" as %s', (header, result) => expect(cacheResultOf(header)).toBe(result));
