/** Measures the hit rate that clients saw before, during and after the faults. Stale hits and hits in another zone count. */
import type { Sample } from '../load/sample.js';
import { targetsCache } from '../script/drill-script.js';
import type { Evidence } from './evidence.js';
import type { Figures } from './figures.js';

/** With fewer responses, one miss would change a hit rate by over two percentage points. */
const LEAST_RESPONSES = 50;
/** A cache that is still warming up would hide a drop. */
const LEAST_HIT_RATE_BEFORE = 0.8;

/** Returns the responses that have a `Cache-Status`. `during` extends from the first fault to the last recovery. */
function periodsOf({ run, script, spans }: Evidence): Record<'before' | 'during' | 'after', Sample[]> {
  const cached = run.samples.filter(({ cache }) => cache !== undefined);
  const between = (fromMs: number, toMs: number): Sample[] => cached.filter(({ dueMs }) => dueMs >= fromMs && dueMs < toMs);
  const [startMs, endMs] = [Math.min(...spans.map((span) => span.startMs)), Math.max(...spans.map((span) => span.endMs))];
  return {
    before: between(run.startMs + 1_000 * script.warmUpS, startMs),
    during: between(startMs, endMs),
    after: between(endMs, Infinity),
  };
}

const hitRateOf = (samples: readonly Sample[]): number | null =>
  samples.length === 0 ? null : samples.filter(({ cache }) => cache === 'hit' || cache === 'other-zone').length / samples.length;

export function cacheFigures(evidence: Evidence): Figures {
  const periods = periodsOf(evidence);
  const [before, during, after] = [hitRateOf(periods.before), hitRateOf(periods.during), hitRateOf(periods.after)];
  if (before === null || during === null) return {};
  return {
    'cache.hitRateBefore': before,
    'cache.hitRateDuring': during,
    'cache.hitRateAfter': after,
    'cache.hitRateDrop': Math.max(0, before - Math.min(during, after ?? during)),
    'cache.otherZoneHits': periods.during.filter(({ cache }) => cache === 'other-zone').length,
  };
}

/** Returns the reasons, if any, why a cache drill is inconclusive. */
export function cacheGaps(evidence: Evidence): string[] {
  if (!evidence.spans.some(({ fault }) => targetsCache(fault))) return [];
  const periods = periodsOf(evidence);
  const [name, samples] = Object.entries(periods).find(([, each]) => each.length < LEAST_RESPONSES) ?? [];
  if (samples !== undefined)
    return [`only ${samples.length} responses ${name} the fault had a Cache-Status header; ${LEAST_RESPONSES} are required`];
  const isAffected = ({ cache }: Sample): boolean => cache === 'other-zone' || cache === 'unavailable';
  return [
    hitRateOf(periods.before)! < LEAST_HIT_RATE_BEFORE && 'the cache was not warm before the fault; use a higher --rate',
    !periods.during.some(isAffected) && 'no read needed the faulty cache; check the settings cache-nodes and cache-write-only',
  ].filter((gap) => typeof gap === 'string');
}
