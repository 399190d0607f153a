/** Adds another load tool's results to the report of a drill that ran at the same time. */
import { percentile } from '../load/live-figures.js';
import type { DrillReport, OtherLoad } from '../report/drill-report.js';
import { seriesOf } from '../report/series.js';
import type { OtherRequest } from './load-results.js';

/** Returns the start and end of a run in ms since the Unix epoch, or null if the report has no start time. */
export function timeOfRun({ startedAt, script }: DrillReport): { fromMs: number; toMs: number } | null {
  if (startedAt === undefined) return null;
  const fromMs = Date.parse(startedAt);
  return { fromMs, toMs: fromMs + 1_000 * script.durationS };
}

/** Replaces any earlier results with the same `name`. Ignores requests made before or after the run. */
export function withOtherLoad(report: DrillReport, name: string, requests: readonly OtherRequest[]): DrillReport {
  const run = timeOfRun(report);
  const ofRun = run === null ? [] : requests.filter(({ startMs }) => startMs >= run.fromMs && startMs < run.toMs);
  if (run === null || ofRun.length === 0) return report;
  const samples = ofRun.map(({ startMs, endMs, ok }) => ({ dueMs: startMs, endMs, ok }));
  const faultFromMs = run.fromMs + 1_000 * Math.min(...report.bands.map(({ fromS }) => fromS));
  const faultToMs = run.fromMs + 1_000 * Math.max(...report.bands.map(({ toS }) => toS));
  const part = (when: string, isDuring: (startMs: number) => boolean): OtherLoad['parts'][number] => {
    const of = ofRun.filter(({ startMs }) => isDuring(startMs));
    const latencies = of.flatMap(({ ok, startMs, endMs }) => (ok ? [endMs - startMs] : [])).sort((a, b) => a - b);
    return {
      when,
      requests: of.length,
      failed: of.filter(({ ok }) => !ok).length,
      p50Ms: latencies.length === 0 ? null : percentile(latencies, 50),
      p99Ms: latencies.length === 0 ? null : percentile(latencies, 99),
    };
  };
  const load: OtherLoad = {
    name,
    parts: [
      part('before the fault', (ms) => ms < faultFromMs),
      part('during the fault', (ms) => ms >= faultFromMs && ms < faultToMs),
      part('after the fault', (ms) => ms >= faultToMs),
    ].filter((one) => one.requests > 0),
  };
  const series = seriesOf(name, samples, { startMs: run.fromMs, endMs: run.toMs, stalls: [] });
  return {
    ...report,
    series: [...report.series.filter(({ population }) => population !== name), series],
    others: [...(report.others ?? []).filter((one) => one.name !== name), load],
  };
}
