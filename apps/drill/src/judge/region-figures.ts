/** Measures the loss window that a region's fault opened, and how long the regions took to close it. */
import type { WatermarkSample } from '@app/history';
import { targetsRegion } from '../script/drill-script.js';
import type { Evidence } from './evidence.js';
import type { Figures } from './figures.js';

/**
 * Returns the first time at which every region had reported all the writes of every other region up to `sinceMs`, or null.
 * @param samples in order of time
 */
export function caughtUpAtMs(samples: readonly WatermarkSample[], regionCount: number, sinceMs: number): number | null {
  const pairs = new Set<string>();
  for (const { region, from, atMs, watermarkMs } of samples)
    if (watermarkMs > sinceMs && pairs.add(`${region} ${from}`).size === regionCount * (regionCount - 1)) return atMs;
  return null;
}

/** With several faults, the measurements describe the last one. */
export function regionFigures({ watermarks, spans, plan, history }: Evidence): Figures {
  if (watermarks === undefined) return {};
  const { fault, startMs = NaN, healMs = NaN } = spans.findLast((span) => targetsRegion(span.fault)) ?? {};
  const away = fault && targetsRegion(fault) ? fault.target : null;
  const watermarkMs = watermarks.findLast(({ from, atMs }) => from === away && atMs < healMs)?.watermarkMs ?? null;
  const caughtUpMs = caughtUpAtMs(watermarks, new Set(plan.regions).size, healMs);
  const covered = history.filter(
    ({ kind, outcome, regions, endMs }) =>
      kind !== 'read' && outcome === 'acknowledged' && regions?.at(-1) === away && endMs! < (watermarkMs ?? -Infinity),
  );
  return {
    'regions.watermarkAgeMs': watermarkMs === null ? null : Math.max(0, startMs - watermarkMs),
    'regions.writesBeforeWatermark': covered.length,
    'regions.caughtUpAfterMs': caughtUpMs === null ? null : caughtUpMs - healMs,
  };
}

/** Without these watermarks, the history check would excuse the writes that are missing in another region. */
export function regionGaps(evidence: Evidence): string[] {
  const { watermarks, plan, history } = evidence;
  if (watermarks === undefined) return [];
  const lastWriteMs = history.reduce((ms, { kind, endMs }) => (kind === 'read' ? ms : Math.max(ms, endMs ?? ms)), -Infinity);
  return [
    regionFigures(evidence)['regions.writesBeforeWatermark'] === 0 && 'no watermark covered a write of the faulty region',
    caughtUpAtMs(watermarks, new Set(plan.regions).size, lastWriteMs) === null && 'the watermarks did not pass the last write',
  ].filter((gap) => typeof gap === 'string');
}
