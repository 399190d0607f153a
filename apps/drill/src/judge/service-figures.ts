/**
 * Measures what clients experienced: failures, latencies and recovery times.
 *
 * The load generator shares its machine with the cluster and sometimes stalls. A delay during a stall could be caused by either,
 * so each measurement has bounds: the best case blames the generator, and the worst case blames the cluster.
 */
import type { FaultSpan } from '../faults/fault-injector.js';
import type { Sample } from '../load/sample.js';
import { activeMs, type Stall } from '../load/stall-detector.js';
import { isOperatorFault } from '../script/drill-script.js';
import type { Evidence } from './evidence.js';
import type { Bounds, Figures } from './figures.js';
import { overallFigures } from './overall-figures.js';
import { routeFigures } from './route-figures.js';
import { longestDarkMs, slowestMs } from './waiting.js';
import { backWithinMs, windowsOf, worstWindowMs, type Window } from './windows.js';

/** How long a fault still affects clients after it ends, because caches and connections are cold. */
const SETTLE_MS = 1_000;
/** A stall of this length can hide an outage that no drill may pass. */
const BLIND_MS = 1_000;

/** The operations after the warm-up, grouped by type of client. */
export interface Populations {
  readonly counted: readonly Sample[];
  readonly devices: readonly Sample[];
  readonly clients: readonly Sample[];
  /** Operations of single-zone clients while their zone is unaffected. */
  readonly survivors: readonly Sample[];
  /** Operations of single-zone clients while their zone is cut off. */
  readonly cutOff: readonly Sample[];
}

export function populationsOf(evidence: Evidence, samples: readonly Sample[] = evidence.run.samples): Populations {
  const warmMs = warmMsOf(evidence);
  const counted = samples.filter(({ dueMs }) => dueMs >= warmMs);
  const clients = counted.filter(({ device }) => device === 'zone');
  const cuts = cutsOf(evidence);
  return {
    counted,
    devices: counted.filter(({ device }) => device === 'roaming'),
    clients,
    survivors: clients.filter((sample) => !isHarmed(sample, evidence)),
    cutOff: clients.filter((sample) => cuts.some((span) => wasCutOff(sample, span, evidence))),
  };
}

/** Returns the measurements with generator stalls excluded, and bounds for the measurements that the stalls make uncertain. */
export function serviceFigures(evidence: Evidence): { figures: Figures; bounds: Bounds } {
  const { samples, stalls } = evidence.run;
  const figures = figuresIn(evidence, { samples, stalls, baselineStalls: stalls });
  if (stalls.length === 0) return { figures, bounds: {} };
  const best = figuresIn(evidence, {
    samples: samples.map((sample) => withoutStall(sample, stalls)),
    stalls,
    baselineStalls: [],
  });
  const worst = { ...figuresIn(evidence, { samples, stalls: [], baselineStalls: stalls }), ...failuresUnseen(evidence) };
  const uncertain = Object.keys(figures).filter((name) => best[name] !== worst[name]);
  return {
    figures,
    bounds: Object.fromEntries(uncertain.map((name) => [name, { best: best[name] ?? null, worst: worst[name] ?? null }])),
  };
}

/**
 * Counts an operation as successful if it got no response, and stalls cover at least half of its time, because its response may have
 * been waiting unread. A shorter stall does not explain a timeout.
 */
const withoutStall = (sample: Sample, stalls: readonly Stall[]): Sample =>
  sample.ok || sample.status !== null || 2 * activeMs(sample.dueMs, sample.endMs, stalls) >= sample.endMs - sample.dueMs
    ? sample
    : { ...sample, ok: true };

/**
 * A stalled generator sends its requests late, when an outage may be over, and the product can cause a stall by using all cores. Returns
 * the measurements of failures as they would be if every operation that was due during a long stall had failed.
 */
function failuresUnseen(evidence: Evidence): Figures {
  const long = evidence.run.stalls.filter(({ fromMs, toMs }) => toMs - fromMs >= BLIND_MS);
  if (long.length === 0) return {};
  const samples = evidence.run.samples.map((sample) =>
    long.some(({ fromMs, toMs }) => sample.dueMs >= fromMs && sample.dueMs < toMs) ? { ...sample, ok: false } : sample,
  );
  const figures = figuresIn(evidence, { samples, stalls: [], baselineStalls: [] });
  return Object.fromEntries(Object.entries(figures).filter(([name]) => /\.(failed|errorRate|longestDarkMs)$/.test(name)));
}

interface View {
  readonly samples: readonly Sample[];
  /** Periods to exclude. */
  readonly stalls: readonly Stall[];
  /** Periods to exclude from the baseline, which is the time before the fault. */
  readonly baselineStalls: readonly Stall[];
}

function figuresIn(evidence: Evidence, { samples, stalls, baselineStalls }: View): Figures {
  const {
    run: { startMs },
    plan,
    spans,
    zones,
  } = evidence;
  const { counted, devices, clients, survivors, cutOff } = populationsOf(evidence, samples);
  const warmMs = warmMsOf(evidence);
  const endMs = startMs + plan.durationMs;
  const faultMs = spans.reduce((ms, span) => Math.min(ms, span.startMs), endMs);
  const mendedMs = spans.reduce((ms, span) => Math.max(ms, span.endMs), faultMs);
  const windows = (of: readonly Sample[], fromMs: number, toMs: number): Window[] =>
    windowsOf(of, { originMs: startMs, fromMs, toMs, stalls });
  const before = (of: readonly Sample[]): number | null =>
    worstWindowMs(windowsOf(of, { originMs: startMs, fromMs: warmMs, toMs: faultMs, stalls: baselineStalls }));
  const harmedZones = new Set(spans.flatMap((span) => span.harmedZones));
  const baseline = before(clients.filter(({ zone }) => !harmedZones.has(zones[zone]!) || harmedZones.size === zones.length));
  const deviceBaseline = before(devices);
  const worst = worstWindowMs(windows(survivors, faultMs, mendedMs + SETTLE_MS));
  const cuts = cutsOf(evidence);
  /** Failures in an affected zone do not count as an outage of the surviving zones. */
  const ignoringHarmed = (sample: Sample): Sample =>
    sample.ok || !isHarmed(sample, evidence) ? sample : { ...sample, ok: true };
  return {
    operations: counted.length,
    'operations.failed': failedIn(counted),
    ...overallFigures([...devices, ...survivors], stalls),
    ...routeFigures(Object.keys(plan.routes ?? {}), [...devices, ...survivors], stalls),
    'device.operations': devices.length,
    'device.failed': failedIn(devices),
    'device.slowestMs': slowestMs(devices, stalls),
    'device.longestDarkMs': longestDarkMs(devices, stalls),
    'device.baselineWindowMs': deviceBaseline,
    'device.backWithinMs':
      deviceBaseline === null ? null : backWithinMs(windows(devices, faultMs, endMs), faultMs, 1.3 * deviceBaseline),
    'survivors.operations': survivors.length,
    'survivors.failed': failedIn(survivors),
    'survivors.slowestMs': slowestMs(survivors, stalls),
    'survivors.longestDarkMs': worstOf(
      zones.map((_, zone) => longestDarkMs(clients.filter((sample) => sample.zone === zone).map(ignoringHarmed), stalls)),
    ),
    'survivors.baselineWindowMs': baseline,
    'survivors.worstWindowMs': worst,
    'survivors.worstWindowTimesBaseline': baseline === null || worst === null ? null : worst / baseline,
    'survivors.backWithinMs':
      baseline === null ? null : backWithinMs(windows(survivors, faultMs, endMs), faultMs, 1.3 * baseline),
    'cutOff.operations': cuts.length === 0 ? null : cutOff.length,
    'cutOff.unanswered': cuts.length === 0 ? null : cutOff.filter(({ ok, status }) => !ok && status === null).length,
    'cutOff.slowestMs': cuts.length === 0 ? null : slowestMs(cutOff, stalls),
    'cutOff.slowestPageMs':
      cuts.length === 0
        ? null
        : slowestMs(
            cutOff.filter(({ kind }) => kind === 'home'),
            stalls,
          ),
    'cutOff.answeredShare': cutOff.length === 0 ? null : 1 - failedIn(cutOff) / cutOff.length,
    'cutOff.backWithinMs': cuts.length === 0 ? null : backAfterHeal(evidence, clients, cuts, endMs),
  };
}

const warmMsOf = ({ run, script }: Evidence): number => run.startMs + 1_000 * script.warmUpS;
const cutsOf = ({ spans }: Evidence): readonly FaultSpan[] =>
  spans.filter(({ fault, harmedZones }) => fault.kind === 'cut' || (isOperatorFault(fault) && harmedZones.length > 0));
const failedIn = (samples: readonly Sample[]): number => samples.filter(({ ok }) => !ok).length;

export const isHarmed = (sample: Sample, { spans, zones }: Evidence): boolean =>
  spans.some(
    (span) =>
      span.harmedZones.includes(zones[sample.zone]!) && sample.dueMs < span.endMs + SETTLE_MS && sample.endMs >= span.startMs,
  );

const wasCutOff = (sample: Sample, span: FaultSpan, { zones }: Evidence): boolean =>
  span.harmedZones.includes(zones[sample.zone]!) && sample.dueMs >= span.inForceMs && sample.dueMs < span.healMs;

/** Returns the maximum, or null if any value is null. */
const worstOf = (values: readonly (number | null)[]): number | null =>
  values.includes(null) ? null : (values as number[]).reduce((a, b) => Math.max(a, b), 0);

/**
 * Returns the longest time from the end of a partition until the zone's clients were served for a full second without a failure.
 * Returns null if they never were, or if no partition could be judged.
 */
function backAfterHeal(
  { zones }: Evidence,
  clients: readonly Sample[],
  cuts: readonly FaultSpan[],
  endMs: number,
): number | null {
  let worstMs: number | null = null;
  for (const [index, span] of cuts.entries()) {
    const untilMs = cuts[index + 1]?.startMs ?? endMs;
    // The next partition starts too soon to measure recovery.
    if (untilMs - span.endMs < 2_000) continue;
    const after = clients
      .filter(({ zone, dueMs }) => span.harmedZones.includes(zones[zone]!) && dueMs >= span.endMs && dueMs < untilMs)
      .sort((a, b) => a.dueMs - b.dueMs);
    if (after.length === 0) continue;
    const lastFailure = after.findLast(({ ok }) => !ok);
    if (lastFailure !== undefined && untilMs - lastFailure.dueMs < 1_000) return null;
    worstMs = Math.max(worstMs ?? 0, lastFailure === undefined ? 0 : lastFailure.dueMs - span.endMs);
  }
  return worstMs;
}
