/** Synthetic evidence of a healthy 20 s run at 400 operations per second, which tests modify as needed. */
import type { Operation } from '@app/history';
import type { FaultSpan } from '../faults/fault-injector.js';
import type { Evidence } from '../judge/evidence.js';
import { DEFAULT_GOALS, judgeGoals } from '../judge/slo.js';
import { judge } from '../judge/verdict.js';
import { DEFAULT_PATIENCE } from '../load/device.js';
import { DEFAULT_MIX } from '../load/load-plan.js';
import type { ClaimedAnswer, Sample } from '../load/sample.js';
import type { DrillEnvironment } from '../report/drill-environment.js';
import { reportOf, type DrillReport } from '../report/drill-report.js';
import type { Fault } from '../script/drill-script.js';
import type { ListCopies } from '../target/list-copies.js';

export const START_MS = 5_000;
const ZONES = ['zone-a', 'zone-b', 'zone-c'];
const NODES = ['a1', 'b1', 'c1'];
const KINDS = ['list', 'add', 'remove', 'move', 'list'] as const;

/** Returns one operation every 2.5 ms: half from devices that fail over, and half from the clients of each zone in turn. */
export function quietSamples(latencyOf: (sample: Sample) => number = () => 4, durationMs = 20_000): Sample[] {
  return Array.from({ length: durationMs / 2.5 }, (_, index): Sample => {
    const dueMs = START_MS + index * 2.5;
    const sample: Sample = {
      kind: KINDS[index % KINDS.length]!,
      device: index % 2 === 0 ? 'roaming' : 'zone',
      zone: (index >> 1) % 3,
      dueMs,
      endMs: dueMs,
      ok: true,
      attempts: 1,
      status: 200,
      code: null,
      degraded: false,
      level: 'QUORUM',
    };
    return { ...sample, endMs: dueMs + latencyOf(sample) };
  });
}

export const claim = (gateway: number, more: Partial<ClaimedAnswer> = {}): ClaimedAnswer => ({
  kind: 'list',
  asked: 'QUORUM',
  fallback: null,
  sentMs: START_MS,
  endMs: START_MS + 2,
  gateway,
  servedBy: `zone=${ZONES[gateway]}; gateway=g; node=${NODES[gateway]}`,
  achieved:
    'quorum; replicas=2/3; zones=zone-a,zone-c; versions=1; repaired=no; hedged=no; fallback=no; token-ahead=no; sloppy=no',
  ...more,
});

/** A session that keeps its token. */
const IN_SESSION: readonly Operation[] = [
  {
    id: 's.0',
    session: 's',
    user: 'sue',
    level: 'SESSION',
    kind: 'add',
    film: 'y',
    startMs: START_MS,
    endMs: START_MS + 1,
    outcome: 'acknowledged',
    keptToken: true,
  },
  {
    id: 's.1',
    session: 's',
    user: 'sue',
    level: 'SESSION',
    kind: 'read',
    films: ['y'],
    startMs: START_MS + 2,
    endMs: START_MS + 3,
    outcome: 'acknowledged',
    keptToken: true,
  },
];
const AFTERWARDS: Operation = {
  id: 'r.0',
  session: 'afterwards-0',
  user: 'ann',
  level: 'QUORUM',
  kind: 'read',
  films: [],
  startMs: 40_000,
  endMs: 40_001,
  outcome: 'acknowledged',
};

/** `fromMs` and `toMs` are relative to the start of the run. */
export function span(fault: Fault, fromMs: number, toMs: number, harmedZones: readonly string[] = ['zone-b']): FaultSpan {
  const [startMs, healMs] = [START_MS + fromMs, START_MS + toMs];
  return {
    fault,
    what: `${fault.kind}`,
    harmedZones,
    faultyZones: harmedZones,
    startMs,
    inForceMs: startMs,
    healMs,
    endMs: healMs,
  };
}

/** Digests of ann's list by node. */
export const copies = (digests: Readonly<Record<string, string | null>>): ListCopies => ({
  user: 'ann',
  digests: new Map(Object.entries(digests)),
});

export const kill: Fault = { kind: 'kill', target: 'zone-b' };

export interface MadeUp {
  readonly samples?: readonly Sample[];
  readonly spans?: readonly FaultSpan[];
  readonly history?: readonly Operation[];
  readonly more?: Partial<Evidence>;
  readonly run?: Partial<Evidence['run']>;
}

export function evidence({
  samples = quietSamples(),
  spans = [span(kill, 10_000, 14_000)],
  history = [],
  more = {},
  run = {},
}: MadeUp = {}): Evidence {
  return {
    script: { name: 'zone-kill', about: '', warmUpS: 2, durationS: 20, steps: [{ atS: 10, forS: 4, fault: kill }] },
    plan: {
      seed: 1,
      gateways: ZONES.map((zone) => [zone]),
      userPrefix: 'u-',
      users: 1,
      skew: 0,
      listSize: 1,
      mix: { ...DEFAULT_MIX, home: 0 },
      roamingShare: 0.5,
      readBackShare: 0,
      patience: DEFAULT_PATIENCE,
      watchersPerZone: 0,
      process: 'uniform',
      ratePerS: 400,
      durationMs: 20_000,
    },
    zones: ZONES,
    nodes: NODES,
    run: {
      startMs: START_MS,
      samples,
      claims: [claim(0), claim(1), claim(2)],
      stalls: [],
      busyShare: 0.2,
      watchers: null,
      ...run,
    },
    history: [...history, ...IN_SESSION, AFTERWARDS],
    spans,
    absences: [],
    readBack: [{ user: 'ann', films: [['x'], ['x'], ['x']] }],
    lists: [{ user: 'ann', films: [['x'], ['x'], ['x']] }],
    copiesBefore: [copies({ a1: 'old', b1: 'old' })],
    copies: [copies({ a1: 'new', b1: 'new', c1: 'new' })],
    convergedAfterMs: 10,
    notUndone: [],
    lapsed: [],
    volumes: null,
    peakPerS: null,
    ...more,
  };
}

const ENVIRONMENT: DrillEnvironment = {
  date: '2026-12-24T17:59:00Z',
  release: '0.3.0-abc1234',
  testedRelease: '0.2.0-8aafa1c',
  commit: 'abc1234',
  node: 'v26',
  cpus: 2,
  cpuModel: 'some <cpu>',
  memoryGiB: 8,
  system: 'Linux',
  loadAverage: 1,
  cluster: '3 zones',
  command: 'npx triptych drill zone-kill --seed 1',
};
/** Start of the load in a synthetic report, in ms since the Unix epoch. */
export const MADE_UP_START = Date.parse('2026-12-24T18:00:00Z');

export function madeUpReport(made: MadeUp = {}): DrillReport {
  const all = evidence(made);
  const verdict = judge(all);
  return reportOf(
    all,
    verdict,
    judgeGoals('zone-kill', verdict.figures, DEFAULT_GOALS, verdict.bounds),
    ENVIRONMENT,
    MADE_UP_START,
  );
}
