/** The data of a report's plots: operations by time window, and the periods of faults and recoveries. */
import type { Evidence } from '../judge/evidence.js';
import type { Timed } from '../judge/windows.js';
import { percentile } from '../load/live-figures.js';
import type { Sample } from '../load/sample.js';
import { activeMs, type Stall } from '../load/stall-detector.js';

export interface Series {
  readonly population: string;
  /** Length of each window. Absent in reports of earlier releases, whose windows last 0.1 s and whose latencies include failures. */
  readonly windowS?: number | undefined;
  readonly points: readonly Point[];
}

/** The operations that were due in the window that starts at `s`. */
export interface Point {
  readonly s: number;
  readonly due: number;
  readonly failed: number;
  /** The successful operations that completed in the window, whenever they were due. Absent in reports of earlier releases. */
  readonly completed?: number | undefined;
  /** Latencies of the successful operations. Null if there were none. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  /** False if the load generator stalled in the window. */
  readonly isMeasured: boolean;
}

/** Times are in seconds from the start of the run. */
export interface Period {
  readonly fromS: number;
  readonly toS: number;
}

export interface FaultBand extends Period {
  readonly what: string;
  /** When the cluster was healthy again after the undo at `toS`. Absent in reports of earlier releases. */
  readonly recoveredS?: number | undefined;
}

const WINDOWS_MS = [100, 200, 500, 1_000, 2_000, 5_000, 10_000, 30_000, 60_000];
/** With fewer operations in a window, a line shows the randomness of the arrivals instead of the cluster. */
const LEAST_PER_WINDOW = 25;
const MOST_WINDOWS = 400;
/** Longer windows would blur the start and the end of a fault. */
const LEAST_WINDOWS = 10;
/** A zone has recovered once its clients see no failure for this long. */
const QUIET_MS = 1_000;

/** Returns the shortest window that holds enough of `count` operations, if the run is long enough for such windows. */
export function windowMsFor(count: number, durationMs: number): number {
  const wantedMs = Math.max((LEAST_PER_WINDOW * durationMs) / count, durationMs / MOST_WINDOWS);
  const possible = WINDOWS_MS.filter((ms, index) => index === 0 || ms <= durationMs / LEAST_WINDOWS);
  return possible.find((ms) => ms >= wantedMs) ?? possible.at(-1)!;
}

/** Returns one series for each group of clients. All have the same windows, which suit the smallest group. */
export function allSeries({ run, plan, zones }: Evidence): Series[] {
  const span = { startMs: run.startMs, endMs: run.startMs + plan.durationMs, stalls: run.stalls };
  const group = (name: string, isMember: (sample: Sample) => boolean) => ({ name, samples: run.samples.filter(isMember) });
  const groups = [
    group('devices that fail over', ({ device }) => device === 'roaming'),
    ...zones.map((name, index) => group(`clients of ${name}`, ({ device, zone }) => device === 'zone' && zone === index)),
  ].filter(({ samples }) => samples.length > 0);
  const windowMs = windowMsFor(Math.min(...groups.map(({ samples }) => samples.length)), plan.durationMs);
  return groups.map(({ name, samples }) => seriesOf(name, samples, span, windowMs));
}

export function seriesOf(
  population: string,
  samples: readonly Timed[],
  { startMs, endMs, stalls }: { readonly startMs: number; readonly endMs: number; readonly stalls: readonly Stall[] },
  windowMs = windowMsFor(samples.length, endMs - startMs),
): Series {
  const windows = Array.from({ length: Math.ceil((endMs - startMs) / windowMs - 1e-6) }, (): Timed[] => []);
  for (const sample of samples) if (sample.dueMs < endMs) windows[Math.floor((sample.dueMs - startMs) / windowMs)]?.push(sample);
  const completed = windows.map(() => 0);
  for (const sample of samples) {
    const index = Math.floor((sample.endMs - startMs) / windowMs);
    if (sample.ok && sample.endMs < endMs && index in completed) completed[index]!++;
  }
  const points = windows.map((due, index): Point => {
    const latencies = due.flatMap(({ ok, dueMs, endMs }) => (ok ? [endMs - dueMs] : [])).sort((a, b) => a - b);
    const latency = (percent: number): number | null =>
      latencies.length === 0 ? null : Math.round(10 * percentile(latencies, percent)) / 10;
    const fromMs = startMs + index * windowMs;
    return {
      s: (index * windowMs) / 1_000,
      due: due.length,
      failed: due.length - latencies.length,
      completed: completed[index]!,
      p50Ms: latency(50),
      p99Ms: latency(99),
      isMeasured: activeMs(fromMs, fromMs + windowMs, stalls) > windowMs - 1e-3,
    };
  });
  return { population, windowS: windowMs / 1_000, points };
}

/** A recovery lasts from the undo until the cluster reports itself healthy and the affected clients have stopped failing. */
export function bandsOf({ spans, run, zones }: Evidence): FaultBand[] {
  const failures = run.samples.filter(({ ok, device }) => !ok && device === 'zone').sort((a, b) => a.dueMs - b.dueMs);
  return spans.map(({ what, startMs, healMs, endMs, harmedZones }) => {
    const nextMs = Math.min(...spans.filter((other) => other.startMs > healMs).map((other) => other.startMs));
    let recoveredMs = endMs;
    for (const { dueMs, zone } of failures)
      if (dueMs > recoveredMs && dueMs < Math.min(nextMs, recoveredMs + QUIET_MS) && harmedZones.includes(zones[zone]!))
        recoveredMs = dueMs;
    const seconds = (ms: number): number => secondsOf(ms - run.startMs);
    return { what, fromS: seconds(startMs), toS: seconds(healMs), recoveredS: seconds(recoveredMs) };
  });
}

export const stallsOf = ({ run: { stalls, startMs } }: Evidence): Period[] =>
  stalls.map(({ fromMs, toMs }) => ({ fromS: secondsOf(fromMs - startMs), toS: secondsOf(toMs - startMs) }));

const secondsOf = (ms: number): number => Math.round(ms / 10) / 100;
