/**
 * Computes the named measurements that goals (slo.ts) refer to. `device.*` covers devices that fail over. `survivors.*` covers
 * single-zone clients while their zone is unaffected, and `cutOff.*` covers them while their zone is cut off.
 */
import {
  checkClaims,
  checkHistory,
  checkRegionHistory,
  HistoryTooLarge,
  readAchieved,
  staleReads,
  type Claim,
  type Violation,
} from '@app/history';
import { expectationOf } from '../faults/fault-effects.js';
import type { Sample } from '../load/sample.js';
import { cacheFigures, cacheGaps } from './cache-figures.js';
import { checkedFigures, uncheckedGuarantees, uncheckedOperations, unfollowedRoutes } from './checked-operations.js';
import { divergentLists } from './divergence.js';
import type { Evidence } from './evidence.js';
import { faultGaps, type FaultObservation, observeFaults, uncheckedEffects } from './fault-observation.js';
import type { Bounds, Figures } from './figures.js';
import { coveredHistory, reversedCount } from './late-writes.js';
import { isMeasurable, notesOn, servedByFaultyZone, uncheckedOutages } from './observability.js';
import { regionFigures, regionGaps } from './region-figures.js';
import { isHarmed, populationsOf, serviceFigures } from './service-figures.js';
import { type TracedViolation, tracedViolations } from './traced-violations.js';
import { unmeasuredShare } from './windows.js';

export interface Verdict {
  readonly figures: Figures;
  /** Bounds of the measurements that generator stalls make uncertain. */
  readonly bounds: Bounds;
  readonly violations: readonly TracedViolation[];
  /** Gaps in the run's coverage that make it inconclusive. Empty for a valid run. */
  readonly faultsOfTheDrill: readonly string[];
  /** What the drill observed of each fault. Absent in reports from earlier releases. */
  readonly faults?: readonly FaultObservation[];
  /** The faults that were not undone, each with what is still down. Absent in reports from earlier releases. */
  readonly notRecovered?: readonly string[];
  /** Why the load and the faults ended early. Such a drill does not pass. */
  readonly stopReason?: string;
  /** What the drill could not check or measure on this cluster. These notes do not affect the verdict. */
  readonly notes?: readonly string[];
  /** What the verdict does not cover, as whole sentences. They end the report's opening paragraph. */
  readonly notChecked: readonly string[];
  /** The measurements of the guarantees for which the run had no operations. A report omits their goals. */
  readonly uncheckedGoals: readonly string[];
  /** Failures after the warm-up, grouped by client, operation and last response, most frequent first. */
  readonly failures: readonly FailureCount[];
  /** Unexpected failures, and the slowest operations in a zone that was cut off. */
  readonly operations: readonly NotableOperation[];
}

export interface NotableOperation {
  readonly who: string;
  readonly kind: string;
  readonly level: string;
  readonly dueS: number;
  readonly tookMs: number;
  readonly ok: boolean;
  /** The response and duration of each attempt, such as "zone-a 503 STORE_QUORUM_UNAVAILABLE in 61 ms". */
  readonly trail: readonly string[];
}

export interface FailureCount {
  readonly who: string;
  readonly kind: string;
  readonly said: string;
  readonly count: number;
}

/** Tolerance for a step that ends at the same time as the load, since the two use separate timers. */
const TIMERS_APART_MS = 500;
/** The fraction of its step for which an operator's fault must have been active. */
const ACTIVE_SHARE_MIN = 0.1;
export const NO_CLAIMS = 'no response had a Consistency-Achieved header';
const VIOLATIONS_KEPT_PER_RULE = 1_000;
const FAILURES_SHOWN = 40;
const SLOWEST_SHOWN = 10;

export function judge(evidence: Evidence): Verdict {
  const { run, script, plan } = evidence;
  const { counted, devices, survivors, cutOff } = populationsOf(evidence);
  const history = coveredHistory(evidence);
  const { violations, rules, tooLarge } = checkPromises({ ...evidence, history });
  const stale = staleReads(evidence.history);
  const service = serviceFigures(evidence);
  const faults = observeFaults(evidence);
  const figures: Record<string, number | null> = {
    ...Object.fromEntries(Object.entries(service.figures).filter(([name]) => isMeasurable(name, plan))),
    'faultyZone.servedShare': servedByFaultyZone(evidence),
    ...checkedFigures(evidence),
    'promises.addsLost': rules.get('add-lost') ?? 0,
    'promises.removedReturned': rules.get('removed-came-back') ?? 0,
    'promises.updatesLost': (rules.get('update-lost') ?? 0) + (rules.get('older-update-won') ?? 0),
    'promises.readsWentBack': rules.get('read-went-back') ?? 0,
    'promises.ownWritesUnseen': rules.get('own-write-unseen') ?? 0,
    'promises.sessionsWentBack': rules.get('session-went-back') ?? 0,
    // A history that is too large to judge does not pass.
    'promises.notLinearizable': rules.get('not-linearizable') ?? (tooLarge > 0 ? null : 0),
    'promises.fromNowhere': (rules.get('from-nowhere') ?? 0) + (rules.get('shown-twice') ?? 0),
    'promises.falseClaims': rules.get('false-claim') ?? 0,
    'promises.lateWrites': rules.get('late-write') ?? 0,
    'promises.wrongValues': rules.get('wrong-value') ?? 0,
    'promises.wrongResponses': rules.get('wrong-response') ?? 0,
    'promises.writesWithoutEffect': rules.get('write-without-effect') ?? 0,
    ...(typeof evidence.repeatsWrites === 'boolean' && { 'promises.repeatedWrites': Number(evidence.repeatsWrites) }),
    'plain.abandonedWrites': reversedCount(history),
    'divergence.lists': evidence.lists.length === 0 ? null : divergentLists(evidence).size,
    'divergence.settledAfterMs': evidence.convergedAfterMs,
    'linearizable.notJudged': tooLarge,
    'afterwards.unread':
      evidence.readBack.flatMap(({ films }) => films).filter((list) => list === null).length +
      (evidence.checks?.routeWrites.filter(({ finalRead }) => finalRead === 'failed').length ?? 0),
    'reads.quorum.stale': stale.get('QUORUM')?.stale ?? 0,
    'reads.session.stale': stale.get('SESSION')?.stale ?? 0,
    'reads.one.stale': stale.get('ONE')?.stale ?? 0,
    'reads.one.staleShare': share(stale.get('ONE')?.stale, stale.get('ONE')?.reads),
    'reads.one.worstMs': stale.get('ONE')?.worstMs ?? 0,
    'home.degraded': counted.filter(({ kind, degraded }) => kind === 'home' && degraded).length,
    'generator.unmeasuredShare': unmeasuredShare(run.stalls, run.startMs + 1_000 * script.warmUpS, run.startMs + plan.durationMs),
    'generator.busyShare': run.busyShare,
    'undo.failures': evidence.notUndone.length,
    ...overload(evidence, counted),
    ...regionFigures(evidence),
    ...cacheFigures(evidence),
    ...(evidence.volumes !== null &&
      Object.fromEntries(Object.entries(evidence.volumes).map(([name, value]) => [`volumes.${name}`, value as number]))),
    ...(evidence.run.watchers !== null && {
      'watchers.events': evidence.run.watchers.events,
      'watchers.reconnects': evidence.run.watchers.reconnects,
    }),
  };
  return {
    figures,
    bounds: service.bounds,
    violations: interleavedByRule(violations),
    faults,
    notRecovered: evidence.notUndone,
    faultsOfTheDrill: [...faultGaps(faults), ...faultsOfTheDrill(evidence), ...regionGaps(evidence), ...cacheGaps(evidence)],
    ...(evidence.stopReason !== undefined && { stopReason: evidence.stopReason }),
    notChecked: [...uncheckedEffects(faults), ...uncheckedOutages(evidence), ...uncheckedOperations(evidence, figures)],
    uncheckedGoals: uncheckedGuarantees(evidence, figures),
    notes: notesOn(evidence),
    failures: failuresIn(counted, evidence),
    operations: notable([...devices, ...survivors], cutOff, evidence),
  };
}

/** Reports show only the first violations, and the many of one rule must not hide that another was broken. */
const interleavedByRule = (violations: readonly TracedViolation[]): TracedViolation[] =>
  [...Map.groupBy(violations, ({ rule }) => rule).values()]
    .flatMap((ofRule) => ofRule.slice(0, VIOLATIONS_KEPT_PER_RULE).map((violation, rank) => ({ violation, rank })))
    .sort((a, b) => a.rank - b.rank)
    .map(({ violation }) => violation);

function notable(surviving: readonly Sample[], cutOff: readonly Sample[], evidence: Evidence): NotableOperation[] {
  const failed = surviving
    .filter(({ ok }) => !ok)
    .sort((a, b) => a.dueMs - b.dueMs)
    .slice(0, FAILURES_SHOWN);
  const slowest = cutOff.toSorted((a, b) => b.endMs - b.dueMs - (a.endMs - a.dueMs)).slice(0, SLOWEST_SHOWN);
  const { zones, run, plan } = evidence;
  return [...failed, ...slowest].map((sample) => ({
    who: whoOf(sample, evidence),
    kind: sample.kind,
    level: sample.level,
    dueS: Math.round(sample.dueMs - run.startMs) / 1_000,
    tookMs: Math.round(sample.endMs - sample.dueMs),
    ok: sample.ok,
    trail: (sample.trail ?? []).map(
      ({ gateway, said, sentMs, endMs }) =>
        `${plan.isBalanced ? 'load balancer' : zones[gateway]} ${said ?? 'no response'} in ${Math.round(endMs - sentMs)} ms`,
    ),
  }));
}

const whoOf = ({ device, zone }: Sample, { zones }: Evidence): string =>
  device === 'roaming' ? 'devices that fail over' : `clients of ${zones[zone]}`;

function failuresIn(samples: readonly Sample[], evidence: Evidence): FailureCount[] {
  const counts = new Map<string, FailureCount>();
  for (const sample of samples) {
    const { ok, device, kind, status, code } = sample;
    if (ok) continue;
    const who = `${whoOf(sample, evidence)}${device === 'zone' && isHarmed(sample, evidence) ? ', affected' : ''}`;
    const said = status === null ? 'no response' : `${status} ${code ?? ''}`.trim();
    const key = [who, kind, said].join('/');
    counts.set(key, { who, kind, said, count: (counts.get(key)?.count ?? 0) + 1 });
  }
  return [...counts.values()].sort((a, b) => b.count - a.count);
}

const share = (part = 0, of = 0): number => (of === 0 ? 0 : part / of);

function checkPromises(evidence: Evidence): {
  violations: TracedViolation[];
  rules: ReadonlyMap<TracedViolation['rule'], number>;
  tooLarge: number;
} {
  const { history, watermarks } = evidence;
  const violations: Violation[] = watermarks === undefined ? [] : checkRegionHistory(history, watermarks);
  let tooLarge = 0;
  for (const operations of watermarks === undefined ? Map.groupBy(history, ({ user }) => user).values() : []) {
    try {
      for (const violation of checkHistory(operations)) violations.push(violation);
    } catch (error) {
      if (!(error instanceof HistoryTooLarge)) throw error;
      tooLarge++;
      // Only the linearizability check has a size limit, so the other rules can still be checked.
      for (const violation of checkHistory(operations.map((operation) => ({ ...operation, level: 'QUORUM' as const })))) {
        violations.push(violation);
      }
    }
  }
  for (const violation of checkClaims(claimsOf(evidence), evidence.absences)) violations.push(violation);
  const traced = tracedViolations(violations, evidence);
  const rules = new Map<TracedViolation['rule'], number>();
  for (const { rule } of traced) rules.set(rule, (rules.get(rule) ?? 0) + 1);
  return { violations: traced, rules, tooLarge };
}

function claimsOf({ run }: Evidence): Claim[] {
  return run.claims.flatMap((answer, index) => {
    const achieved = readAchieved(answer.achieved);
    if (achieved === null) return [];
    const node = /node=([^;\s]+)/.exec(answer.servedBy)?.[1] ?? null;
    return [
      {
        id: `${answer.kind}-${index}`,
        startMs: answer.sentMs,
        endMs: answer.endMs,
        asked: answer.asked,
        allowed: answer.fallback,
        node,
        ...achieved,
      },
    ];
  });
}

/** Returns the throughput of successful operations during an overload, in absolute terms and relative to the peak. */
function overload({ spans, peakPerS }: Evidence, samples: readonly Sample[]): Record<string, number | null> {
  const flood = spans.find(({ fault }) => fault.kind === 'load');
  if (flood === undefined || peakPerS === null) return {};
  const good = samples.filter(({ ok, dueMs }) => ok && dueMs >= flood.inForceMs && dueMs < flood.healMs).length;
  const perS = (1_000 * good) / (flood.healMs - flood.inForceMs);
  return { 'overload.goodputPerS': perS, 'overload.goodputTimesPeak': perS / peakPerS };
}

function faultsOfTheDrill(evidence: Evidence): string[] {
  const faults: string[] = [];
  const { run, zones, nodes, history, plan } = evidence;
  const planned = Object.entries(plan.mix)
    .filter(([, weight]) => weight > 0)
    .map(([kind]) => (Object.hasOwn(plan.routes ?? {}, kind) ? `route:${kind}` : kind));
  for (const kind of planned)
    if (!run.samples.some((sample) => sample.kind === kind && sample.ok)) faults.push(`no ${kind} succeeded`);
  faults.push(...unfollowedRoutes(evidence));
  if (run.claims.length === 0) faults.push(NO_CLAIMS);
  // A load balancer may send all requests of one machine to one zone, which is reported in the notes.
  if (!plan.isBalanced) {
    for (const [gateway, zone] of zones.entries())
      if (!run.claims.some((claim) => claim.gateway === gateway)) faults.push(`no request was served through ${zone}`);
    const served = new Set(run.claims.map(({ servedBy }) => /node=([^;\s]+)/.exec(servedBy)?.[1]));
    for (const node of nodes) if (!served.has(node)) faults.push(`no request was coordinated by ${node}`);
  }
  // The session rules apply only to operations that carried a token.
  for (const isRead of [true, false]) {
    const isPlanned = planned.some((kind) => (isRead ? ['list'] : ['add', 'remove', 'move']).includes(kind));
    if (isPlanned && !history.some(({ kind, keptToken }) => keptToken && (kind === 'read') === isRead))
      faults.push(`no ${isRead ? 'read' : 'write'} returned a Session-Token`);
  }
  const unread = run.claims.filter(({ achieved }) => readAchieved(achieved) === null);
  if (unread.length > 0)
    faults.push(`${unread.length} responses have an invalid Consistency-Achieved header: ${unread[0]!.achieved}`);
  if (evidence.stopCause === 'unreadable-alarm') faults.push(`the drill was stopped, because ${evidence.stopReason}`);
  const loadedUntilMs = run.startMs + plan.durationMs;
  for (const { what, healMs } of evidence.spans)
    if (evidence.stopReason === undefined && healMs > loadedUntilMs + TIMERS_APART_MS)
      faults.push(`${what}: the load ended before the fault did; use a longer --duration, or durationS in a script`);
  for (const { fault, what, inForceMs, healMs } of evidence.spans) {
    // A restart is over when its command returns.
    if ((fault.kind !== 'exec' && fault.kind !== 'external') || expectationOf(fault) === 'restart') continue;
    const forS = evidence.script.steps.find((step) => step.fault === fault)?.forS ?? 0;
    if (evidence.stopReason === undefined && healMs - inForceMs < ACTIVE_SHARE_MIN * 1_000 * forS)
      faults.push(`${what}: the fault started too late, after a slow command or an earlier recovery; use a longer forS`);
  }
  for (const name of new Set(evidence.lapsed))
    faults.push(`a fault ended too early at ${name}: the process restarted, or its timeout was not renewed in time`);
  if (
    !history.some(
      (operation) =>
        operation.kind === 'read' && operation.session.startsWith('afterwards') && operation.outcome === 'acknowledged',
    )
  )
    faults.push('no list was read back');
  return faults;
}
