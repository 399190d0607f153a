import type { RunRecord } from './generator-calls.js';
import type { Stall } from './stall-detector.js';

/** Joins the records of generators that started at the same time. A stall of any generator counts as a stall of the run. */
export function joinRuns(runs: readonly RunRecord[]): RunRecord {
  const watchers = runs.flatMap((run) => run.watchers ?? []);
  const total = (key: 'listeners' | 'events' | 'reconnects'): number => watchers.reduce((sum, one) => sum + one[key], 0);
  return {
    ...runs[0]!,
    samples: runs.flatMap(({ samples }) => samples),
    claims: runs.flatMap(({ claims }) => claims),
    stalls: disjoint(runs.flatMap(({ stalls }) => stalls)),
    busyShare: Math.max(...runs.map(({ busyShare }) => busyShare)),
    watchers:
      watchers.length === 0 ? null : { listeners: total('listeners'), events: total('events'), reconnects: total('reconnects') },
  };
}

/** Merges overlapping stalls, which would otherwise be subtracted from a latency twice. */
function disjoint(stalls: readonly Stall[]): Stall[] {
  const merged: Stall[] = [];
  for (const stall of stalls.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = merged.at(-1);
    if (last === undefined || stall.fromMs > last.toMs) merged.push(stall);
    else merged[merged.length - 1] = { fromMs: last.fromMs, toMs: Math.max(last.toMs, stall.toMs) };
  }
  return merged;
}
