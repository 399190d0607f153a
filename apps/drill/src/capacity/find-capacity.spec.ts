/** Runs the real load, judge and search against a model in virtual time, in which each gateway is a queue of known capacity. */
import { HistoryRecorder } from '@app/history';
import { SeededRandom, SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import type { Evidence } from '../judge/evidence.js';
import { OpenLoop } from '../load/open-loop.js';
import { Population } from '../load/population.js';
import type { Sample } from '../load/sample.js';
import { evidence, madeUpReport, quietSamples, START_MS } from '../testing/made-up-run.js';
import { answer, problem, ScriptedHttp } from '../testing/scripted-http.js';
import { type CapacityReport, conclusionsOf, partialResultsOf, pageOfCapacity, suiteOfCapacity } from './capacity-report.js';
import { type Demand, findCapacity } from './find-capacity.js';
import { searchRate } from './rate-search.js';
import { extensionNotice, judgeTrial, type Trial, trialDurationS, trialGoals } from './trial.js';

const GOALS = [
  { drills: ['*'], except: [], figure: 'overall.p99Ms', atMost: 300 },
  { drills: ['*'], except: [], figure: 'overall.errorRate', atMost: 0.01 },
];
const GATEWAY_PER_S = 100;
const QUEUE_MOST_MS = 250;

interface Model extends Partial<Demand> {
  readonly maxPerS?: number;
  /** The rate at which the generator has no idle time left. */
  readonly generatorPerS?: number;
  readonly survivesLoss?: boolean;
  readonly notUndone?: string[];
}

function modelTrial(ratePerS: number, isZoneLost: boolean, { generatorPerS = Infinity, survivesLoss = true }: Model): Trial {
  const made = evidence({ spans: [] });
  const gateways = made.plan.gateways.slice(isZoneLost ? 1 : 0);
  const durationMs = 1_000 * (made.script.warmUpS + trialDurationS(ratePerS, GOALS, 4));
  const plan = { ...made.plan, gateways, ratePerS, durationMs, users: 20, hasLinearizable: false };
  const clock = new SimClock();
  const random = new SeededRandom(1);
  const freeAtMs = gateways.map(() => 0);
  const http = new ScriptedHttp(clock, (gateway, _, atMs) => {
    if (freeAtMs[gateway]! - atMs > QUEUE_MOST_MS || (isZoneLost && !survivesLoss)) return problem(503, 'OVERLOADED');
    freeAtMs[gateway] = Math.max(freeAtMs[gateway]!, atMs) + 1_000 / GATEWAY_PER_S;
    return answer(200, { afterMs: freeAtMs[gateway] - atMs + (ratePerS > generatorPerS ? 500 : 0) });
  });
  const recorder = new HistoryRecorder(() => clock.monotonicMs());
  const environment = { http, clock, recorder, gateways: gateways.length, onClaim: () => {} };
  const population = new Population(plan, { ...environment, patience: { ...plan.patience, patienceMs: 2_000 } }, random);
  const samples: Sample[] = [];
  const startMs = clock.monotonicMs();
  let isDone = false;
  new OpenLoop({ plan, population, clock, random, onSample: (sample) => samples.push(sample) }).start(() => (isDone = true));
  clock.runUntil(() => isDone, 2 * durationMs);
  const run = { ...made.run, startMs, samples, busyShare: Math.min(1, ratePerS / generatorPerS) };
  return judgeTrial({ ...made, plan, run }, GOALS);
}

async function searched(model: Model = {}) {
  const { maxPerS = 10_000, servedPerS = null, requiredPerS = null, notUndone = [] } = model;
  const events: string[] = [];
  const capacity = await findCapacity(
    { startPerS: 50, maxPerS, growth: 2 },
    { servedPerS, requiredPerS },
    {
      runTrial: async (ratePerS, isZoneLost) => {
        events.push(isZoneLost ? 'lost' : 'up');
        return modelTrial(ratePerS, isZoneLost, model);
      },
      withZoneLost: async (work) => {
        events.push('fault');
        const result = await work();
        events.push('undo');
        return { result, notUndone };
      },
    },
  );
  const { environment } = madeUpReport({ samples: [] });
  const report: CapacityReport = {
    ...capacity,
    format: 1,
    drill: 'capacity',
    lostZone: '<b>',
    goals: [],
    durationS: 1,
    environment,
  };
  return { ...report, events: events.join(' '), text: conclusionsOf(report).join('\n') };
}

describe('a capacity search', () => {
  it('finds what three gateways and two gateways can serve, with one fault, and states the headroom', async () => {
    const found = await searched({ requiredPerS: 100 });
    for (const [search, modelPerS] of [
      [found.allZones, 3 * GATEWAY_PER_S],
      [found.zoneLost!, 2 * GATEWAY_PER_S],
    ] as const) {
      expect(search.limit).toBe('missed');
      expect(search.ratePerS / modelPerS).toBeGreaterThan(0.85);
      expect(search.ratePerS / modelPerS).toBeLessThan(1.05);
    }
    const { ratePerS } = found.zoneLost!;
    expect(found).toMatchObject({ outcome: 'passed', capacityPerS: ratePerS, isLowerBound: false, guarantees: 'kept' });
    expect(found.events).toMatch(/^(up )+fault (lost )+undo$/);
    expect(found.text).toContain(`Headroom: ${ratePerS - 100}% over the required 100 per second`);
    expect(pageOfCapacity(found)).toContain('One zone lost (&#60;b&#62;)');
  });
  it('fails if only the healthy cluster can serve the required rate', async () => {
    const found = await searched({ requiredPerS: 250, maxPerS: 250 });
    expect(found.outcome).toBe('failed');
    expect(found.text).toMatch(/Headroom: none, \d+% below the required 250 per second/);
    expect(suiteOfCapacity(found).checks.map(({ result }) => result)).toEqual(['pass', 'missed', 'pass']);
  });
  it('stops at the maximum rate, and adds the traffic that the cluster already serves', async () => {
    const found = await searched({ maxPerS: 60, servedPerS: 40 });
    expect(found).toMatchObject({ outcome: 'passed', capacityPerS: 100, headroom: 1.5, zoneLost: { limit: 'max-rate' } });
    expect(found.text).toContain('Headroom: at least 150% over the 40 per second that it serves now');
    expect((await searched({ maxPerS: 60, requiredPerS: 61 })).outcome).toBe('not measured');
  });
  it('says when the generator was the limit', async () => {
    const found = await searched({ generatorPerS: 70 });
    expect(found).toMatchObject({ outcome: 'not measured', isLowerBound: true, allZones: { limit: 'generator' } });
    expect(found.text).toMatch(/All zones up: at least (6\d|70) requests per second; .*The load generator was the limit/);
  });
  it('fails if the cluster does not survive the loss of a zone, or does not recover', async () => {
    expect(await searched({ maxPerS: 60, survivesLoss: false })).toMatchObject({
      outcome: 'failed',
      capacityPerS: null,
      zoneLost: { ratePerS: 0, reason: expect.stringContaining('overall.errorRate was 1') },
    });
    expect((await searched({ maxPerS: 60, notUndone: ['zone-b'] })).outcome).toBe('failed');
  });
  it('takes no zone from a cluster that misses its goals while healthy', async () =>
    expect(await searched({ generatorPerS: 1 })).toMatchObject({ zoneLost: null, events: expect.stringMatching(/^[up ]+$/) }));
});

it('an unfinished search reports its completed trials', () => {
  const trial = (ratePerS: number, result: Trial['result']): Trial => ({
    ratePerS,
    result,
    reason: '',
    guarantees: 'kept',
    goals: [],
    figures: {},
  });
  const allZones = [trial(50, 'held'), trial(100, 'held'), trial(200, 'missed')];
  const { reasons, tables } = partialResultsOf(allZones, [trial(50, 'missed')]);
  expect(reasons).toEqual([
    'All zones up: 3 trials completed; the highest rate that met the goals was 100 requests per second',
    'One zone lost: 1 trial completed; no rate met the goals',
  ]);
  expect(tables!.map(({ rows }) => rows.slice(1).map(([rate]) => rate))).toEqual([['50', '100', '200'], ['50']]);
  expect(partialResultsOf([], [])).toEqual({ reasons: [], tables: [] });
});

describe('the search for one rate', () => {
  const search = (resultAt: (ratePerS: number) => Trial['result'], startPerS = 100, maxPerS = 50_000, growth = 2) =>
    searchRate({ startPerS, maxPerS, growth }, async (ratePerS) => ({ ratePerS, result: resultAt(ratePerS) }) as Trial);
  it('ends within 5% below any capacity, and never exceeds the maximum', async () => {
    const random = new SeededRandom(5);
    for (let round = 0; round < 500; round++) {
      const [startPerS, maxPerS] = [1 + random.below(300), 1 + random.below(20_000)];
      const truePerS = Math.ceil(startPerS / 4) + random.below(10 ** (1 + random.below(4)));
      const found = await search((rate) => (rate <= truePerS ? 'held' : 'missed'), startPerS, maxPerS, random.pick([1.25, 2]));
      const bestPerS = Math.min(truePerS, maxPerS);
      expect(found.ratePerS).toBeLessThanOrEqual(bestPerS);
      expect(found.ratePerS).toBeGreaterThanOrEqual(bestPerS / 1.05);
      expect(Math.max(...found.trials.map(({ ratePerS }) => ratePerS))).toBeLessThanOrEqual(maxPerS);
      expect(found.limit).toBe(truePerS >= maxPerS ? 'max-rate' : 'missed');
    }
  });
  it('is not misled by one hiccup', async () => {
    let calls = 0;
    expect((await search((rate) => (++calls === 2 || rate > 800 ? 'missed' : 'held'))).ratePerS).toBe(800);
  });
  it('sends nothing more after a trial was stopped', async () => {
    const { trials, ratePerS } = await search((rate) => (rate > 200 ? 'stopped' : 'held'));
    expect([ratePerS, trials.map((trial) => trial.ratePerS)]).toEqual([200, [100, 200, 400]]);
  });
});

describe('a trial', () => {
  const slow = quietSamples(({ dueMs }) => (dueMs >= START_MS + 3_000 && dueMs < START_MS + 3_100 ? 400 : 4), 4_000);
  const add = { id: 'a.0', session: 'a', user: 'ann', level: 'QUORUM', kind: 'add', film: 'x', startMs: 1, endMs: 2 } as const;
  it.each<[string, Parameters<typeof evidence>[0], Partial<Trial>]>([
    [
      'blames the cluster for slow responses',
      { samples: slow },
      { result: 'missed', reason: 'overall.p99Ms was 400 (goal: <= 300)' },
    ],
    [
      'blames the generator if its stall explains them',
      { samples: slow, run: { stalls: [{ fromMs: START_MS + 3_100, toMs: START_MS + 3_400 }] } },
      { result: 'generator' },
    ],
    ['is not measured with too few samples', { samples: slow.slice(0, 850) }, { result: 'unmeasured' }],
    ['is not measured if the responses do not name their zones', { run: { claims: [] } }, { result: 'unmeasured' }],
    [
      'stops the search at a lost add',
      { history: [{ ...add, outcome: 'acknowledged' }] },
      { result: 'stopped', guarantees: 'broken' },
    ],
    [
      'stops the search at --max-error-rate',
      { more: { stopReason: 'errors' } satisfies Partial<Evidence> },
      { result: 'stopped' },
    ],
  ])('%s', (_, made, expected) => expect(judgeTrial(evidence({ ...made, spans: [] }), GOALS)).toMatchObject(expected));
  it('says how long it will last and for which goal, if it is extended', () => {
    const goals = trialGoals(null);
    expect(extensionNotice(30, goals, 3)).toBe(
      'the trial at 30 per second will measure for 40 s instead of 3 s, because the goal overall.errorRate <= 0.001 needs 1000 requests',
    );
    expect(extensionNotice(400, goals, 3)).toBeNull();
  });
  it('always has a goal for failures, and lasts long enough to measure it', () => {
    const goals = trialGoals(GOALS.slice(0, 1));
    expect(goals.map(({ figure }) => figure)).toEqual(['overall.p99Ms', 'overall.errorRate']);
    expect([1_000, 50, 1].map((ratePerS) => trialDurationS(ratePerS, goals, 10))).toEqual([10, 24, 120]);
  });
});
