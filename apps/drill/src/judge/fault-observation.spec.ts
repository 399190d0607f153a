/** test/system/drill/broken-faults.long-spec.ts breaks the faults of real hosts. */
import type { ProcessRecord } from '@app/cluster-admin';
import { describe, expect, it } from 'vitest';
import { scopeOf } from '../faults/fault-effects.js';
import type { Poll, ProbeRead, ProcessState } from '../faults/fault-watch.js';
import { linesOf } from '../report/report-table.js';
import type { Fault } from '../script/drill-script.js';
import { claim, evidence, madeUpReport, quietSamples, span, START_MS } from '../testing/made-up-run.js';
import type { Evidence } from './evidence.js';

const ZONES = ['a', 'b', 'c'];
const PROCESSES = ZONES.flatMap((zone) => [
  { name: `${zone}1`, role: 'store', zone: `zone-${zone}` },
  { name: `gateway-${zone}`, role: 'gateway', zone: `zone-${zone}` },
]) as ProcessRecord[];
const [FROM_MS, TO_MS] = [START_MS + 3_000, START_MS + 19_000];
const SAMPLES = quietSamples().filter((_, index) => index % 13 === 0);
const EXTERNAL = { kind: 'external', zone: 'zone-b', recoverS: 0 } as const;

interface World {
  /** Returns the processes that are down, at a fraction of the fault's duration. */
  readonly down?: (share: number) => readonly string[];
  /** Whether those processes are only cut off, and so still respond. */
  readonly isCut?: boolean;
  readonly state?: (share: number) => Partial<ProcessState>;
  readonly probe?: (share: number) => boolean;
  readonly tookMs?: number;
  /** Default: the drill has admin access, and can read through the gateways. */
  readonly sees?: 'urls' | 'balancer' | 'admin';
  readonly more?: Partial<Evidence>;
}

/** Returns the report of a drill that looks at `world` twice a second. The first and last looks are outside the fault. */
function drill(fault: Fault, { down = () => [], isCut, state, probe, tookMs = 3, sees, more }: World) {
  const reads: ProbeRead[] = [];
  const polls: Poll[] = [];
  const probeRuns = [];
  for (let sentMs = FROM_MS - 250; sentMs <= TO_MS + 250; sentMs += 500) {
    const share = (sentMs - FROM_MS) / (TO_MS - FROM_MS);
    const lost = share > 0 && share < 1 ? down(share) : [];
    const endMs = sentMs + tookMs;
    const replicas = ZONES.filter((zone) => !lost.includes(`${zone}1`));
    for (const [gateway, zone] of ZONES.entries()) {
      const isLost = lost.includes(`gateway-${zone}`);
      const zones = isLost ? [zone] : replicas;
      const achieved = `${isLost ? 'one' : 'quorum'}; zones=${zones.map((one) => `zone-${one}`).join()}; fallback=${zones.length < 3 ? 'yes' : 'no'}`;
      const servedBy = `zone=zone-${zone}; gateway=gateway-${zone}; node=${zones[0]}1`;
      if (!isLost || sees !== 'balancer')
        reads.push({ gateway, sentMs, endMs, status: isLost && !isCut ? null : 200, servedBy, achieved });
      if (isLost && isCut) reads.push({ ...reads.at(-1)!, status: 503 });
    }
    const stateOf = (name: string): ProcessState => ({
      ...{ startedAtMs: 1, isReady: true, isDiskFull: false, aheadMs: 0 },
      peers: Object.fromEntries(
        ZONES.flatMap((zone) =>
          /^.1$/.test(name) && name[0] !== zone ? [[`${zone}1`, !lost.includes(`${zone}1`) && !lost.includes(name)]] : [],
        ),
      ),
      ...state?.(share),
    });
    const replies = PROCESSES.map(
      ({ name }) => [name, { endMs, state: lost.includes(name) && !isCut ? null : stateOf(name) }] as const,
    );
    polls.push({ sentMs, stopped: [], replies: new Map(replies) });
    probeRuns.push({ sentMs, endMs, hasSucceeded: probe?.(share) ?? false });
  }
  const hasAdmin = sees === undefined || sees === 'admin';
  const scope = scopeOf(fault, hasAdmin ? PROCESSES : []);
  const sightings = { scope, reads: sees === 'admin' ? [] : reads, polls: hasAdmin ? polls : null, probeRuns };
  const spans = [{ ...span(fault, FROM_MS - START_MS, TO_MS - START_MS), sightings }];
  const plan = { ...evidence().plan, isBalanced: sees === 'balancer' };
  const report = madeUpReport({
    samples: SAMPLES,
    spans,
    run: { claims: [0, 1, 2].map((gateway) => claim(gateway)) },
    more: { plan, ...more },
  });
  return { ...report, gaps: report.faultsOfTheDrill.join('\n'), result: report.faults![0]!.result };
}

const zoneB = (): string[] => ['b1', 'gateway-b'];
const restarted = (share: number) => ({ startedAtMs: share > 0 ? 2 : 1 });
const briefly = (share: number): string[] => (share < 0.3 ? zoneB() : []);
const RESTART = { ...EXTERNAL, expect: 'restart' } as const;
const PROBED = { kind: 'external', recoverS: 0, probe: ['true'] } satisfies Fault;

describe.each<[name: string, fault: Fault, healthy: World, broken: World, saw: RegExp]>([
  [
    'does nothing',
    EXTERNAL,
    { down: zoneB },
    {},
    /expected that the gateways of zone-b stopped serving, but a request was served there as late as 14\.3 s/,
  ],
  [
    'does nothing behind a load balancer',
    EXTERNAL,
    { down: zoneB, sees: 'balancer' },
    { sees: 'balancer' },
    /gateways of zone-b stopped serving, but/,
  ],
  [
    'misses the store node',
    EXTERNAL,
    { down: zoneB },
    { down: () => ['gateway-b'] },
    /store nodes of zone-b as down, but they reported b1 as up/,
  ],
  [
    'misses the store node, without admin access',
    EXTERNAL,
    { down: zoneB, sees: 'urls' },
    { down: () => ['gateway-b'], sees: 'urls' },
    /but a replica responded there/,
  ],
  [
    'misses the store node, and only its peers can tell',
    EXTERNAL,
    { down: zoneB, sees: 'admin' },
    { down: () => ['gateway-b'], sees: 'admin' },
    /reported b1 as up/,
  ],
  [
    'misses the gateway',
    EXTERNAL,
    { down: zoneB, isCut: true },
    { down: () => ['b1'] },
    /gateways of zone-b stopped serving, but/,
  ],
  [
    'misses its target',
    { ...EXTERNAL, target: 'gateway' },
    { down: () => ['gateway-b'] },
    { down: () => ['b1'] },
    /gateways of zone-b/,
  ],
  ['misses its node', { kind: 'external', target: 'b1', recoverS: 0 }, { down: () => ['b1'] }, {}, /reported b1 as up/],
  [
    'hits the wrong zone',
    EXTERNAL,
    { down: zoneB },
    { down: () => ['c1', 'gateway-c'], isCut: true },
    /they reported c1 as down instead/,
  ],
  [
    'ends by itself',
    EXTERNAL,
    { down: (share) => (share < 0.95 ? zoneB() : []) },
    { down: (share) => (share < 0.7 ? zoneB() : []) },
    /the fault ended by itself: .* again, for an attempt that began after 11\.3 s of 16\.0 s/,
  ],
  [
    'begins too late',
    EXTERNAL,
    { down: (share) => (share > 0.4 ? zoneB() : []) },
    { down: (share) => (share > 0.8 ? zoneB() : []) },
    /as late as 12\.8 s/,
  ],
  [
    'restarts nothing',
    RESTART,
    { down: briefly, state: restarted },
    { down: briefly },
    /the start time of b1, gateway-b did not change/,
  ],
  [
    'restarts nothing, without admin access',
    RESTART,
    { down: briefly, sees: 'urls' },
    { sees: 'urls' },
    /every probe was served/,
  ],
  ['restarts out of sight', RESTART, { state: restarted }, { sees: 'balancer' }, /no admin access without --context/],
  ['fails its probe', PROBED, { probe: (share) => share > 0 }, {}, /but the probe failed/],
  [
    'has a probe that cannot fail',
    PROBED,
    { probe: (share) => share > 0 },
    { probe: () => true },
    /already succeeded before the fault/,
  ],
  [
    'is a pause that freezes nothing',
    { kind: 'pause', target: 'b1' },
    { down: () => ['b1'] },
    {},
    /zone-b stopped responding, but/,
  ],
  [
    'is a partition that cuts nothing',
    { kind: 'cut', target: 'zone-b', way: 'both' },
    { down: zoneB, isCut: true },
    {},
    /stopped serving, but/,
  ],
  [
    'is a delay that slows nothing',
    { kind: 'slow', target: 'zone-b', delayMs: 10, jitterMs: 0 },
    { tookMs: 12 },
    {},
    /half of them took at most 3\.0 ms/,
  ],
  [
    'is a disk that never fills',
    { kind: 'disk-full', target: 'b1' },
    { state: () => ({ isDiskFull: true }) },
    {},
    /still accepted writes/,
  ],
  [
    'is a clock that does not move',
    { kind: 'clock-skew', target: 'b1', skewMs: 60_000 },
    { state: () => ({ aheadMs: 59_990 }) },
    {},
    /was not off by that much/,
  ],
])('a fault that %s', (_, fault, healthy, broken, saw) => {
  it('makes the drill inconclusive, unlike its healthy twin', () => {
    expect(drill(fault, broken)).toMatchObject({
      outcome: 'not measured',
      result: 'not observed',
      gaps: expect.stringMatching(saw),
    });
    expect(drill(fault, healthy)).toMatchObject({ answers: { promises: 'kept' }, result: 'observed', gaps: '' });
  });
});

it('names what it could not check', () => {
  expect(drill(EXTERNAL, { down: zoneB }).summary!.notChecked.join()).not.toContain('The drill did not check that');
  expect(drill(EXTERNAL, { down: zoneB, sees: 'urls' }).summary!.notChecked).toContain(
    'The drill did not check that the other store nodes reported the store nodes of zone-b as down, because the drill has no admin access without --context.',
  );
});

it.each([{}, { zone: 'zone-b', expect: 'degraded' }] as const)(
  'does not pass a fault that it has no means to see: %o',
  (fields) => {
    expect(drill({ kind: 'external', recoverS: 0, ...fields }, {})).toMatchObject({
      outcome: 'not measured',
      result: 'not observed',
      summary: { notChecked: expect.arrayContaining([expect.stringMatching(/took effect, but its step .* add a .*"probe"/)]) },
    });
  },
);

it('does not blame the service for the errors of a fault in the wrong zone', () => {
  const more = { stopReason: 'the error rate reached 9%', stopCause: 'errors' } as const;
  expect(drill(EXTERNAL, { down: () => ['c1', 'gateway-c'], more }).outcome).toBe('not measured');
  expect(drill(EXTERNAL, { down: zoneB, more }).outcome).toBe('failed');
});

it('fails if a process stays down, and names it, without calling the guarantees broken', () => {
  const more = { notUndone: ['b is killed: b1 does not respond'], leftOut: { nodes: ['b1'], zones: [] } };
  const report = drill(EXTERNAL, { down: zoneB, more });
  expect(report).toMatchObject({ outcome: 'failed', answers: { promises: 'kept', service: 'bad' } });
  expect(linesOf(report)).toContain('service: bad: the cluster did not recover: b is killed: b1 does not respond');
  expect(report.summary!.notChecked).toContain('The replicas on b1 were not compared, because they had not recovered.');
});
