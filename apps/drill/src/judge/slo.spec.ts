import { describe, expect, it } from 'vitest';
import { evidence, quietSamples } from '../testing/made-up-run.js';
import { DRILL_NAMES } from '../script/named-drills.js';
import type { Sample } from '../load/sample.js';
import type { Bound } from './figures.js';
import { FIGURE_NAMES } from './figure-names.js';
import { DEFAULT_GOALS, judgeGoals, type Judged } from './slo.js';
import { judge } from './verdict.js';

describe('goals', () => {
  it('are met or missed; a figure that was not measured misses its goal', () => {
    const goals = [
      { drills: ['*'], except: [], figure: 'a', atMost: 5 },
      { drills: ['d'], except: [], figure: 'b', atLeast: 2, atMost: 9 },
      { drills: ['d'], except: [], figure: 'c', atMost: 1 },
      { drills: ['other'], except: [], figure: 'a', atMost: 0 },
      { drills: ['*'], except: ['d'], figure: 'a', atMost: 0 },
    ];
    expect(judgeGoals('d', { a: 5, b: 1, c: null }, goals)).toEqual([
      { figure: 'a', target: '<= 5', measured: 5, passed: true, result: 'pass' },
      { figure: 'b', target: '<= 9 and >= 2', measured: 1, passed: false, result: 'missed' },
      { figure: 'c', target: '<= 1', measured: null, passed: false, result: 'missed' },
    ]);
  });
  it.each<[string, Bound, Judged['result']]>([
    ['met even if the cluster is blamed for all that the generator delayed', { best: 100, worst: 290 }, 'pass'],
    ['open if it depends on who is blamed', { best: 100, worst: 310 }, 'open'],
    ['missed if the generator explains too little', { best: 301, worst: 900 }, 'missed'],
    ['open if the figure was never reached with the generator blamed for nothing', { best: 100, worst: null }, 'open'],
    ['missed if it was never reached at all', { best: null, worst: null }, 'missed'],
    ['met at worst, with nothing left to measure at best', { best: null, worst: 20 }, 'pass'],
    ['open with nothing left to measure at best', { best: null, worst: 900 }, 'open'],
  ])('a goal is %s', (_, bound, result) => {
    const [judged] = judgeGoals('d', { a: 1 }, [{ drills: ['*'], except: [], figure: 'a', atMost: 300 }], { a: bound });
    expect(judged).toMatchObject({ result, passed: result === 'pass', worst: bound.worst });
  });
  it('for a promise that could not be checked are open', () => {
    expect(
      judgeGoals(
        'd',
        { 'promises.notLinearizable': null },
        DEFAULT_GOALS.filter(({ figure }) => figure === 'promises.notLinearizable'),
      )[0],
    ).toMatchObject({ passed: false, result: 'open' });
  });
  it('for a figure that this run does not have are open', () => {
    expect(judgeGoals('d', { a: 1 }, [{ drills: ['*'], except: [], figure: 'b', atMost: 1 }])).toMatchObject([
      { result: 'open', reason: 'this run does not measure b' },
    ]);
  });
});

describe('overall goals', () => {
  const judged = (figure: string, atMost: number, samples: readonly Sample[]): Judged => {
    const { figures, bounds } = judge(evidence({ samples }));
    return judgeGoals('d', figures, [{ drills: ['*'], except: [], figure, atMost }], bounds)[0]!;
  };
  /** Operations after the warm-up and before the fault, which take 1 ms, 2 ms, and so on. */
  const some = (count: number): Sample[] =>
    quietSamples()
      .slice(800, 800 + count)
      .map((sample, index) => ({ ...sample, endMs: sample.dueMs + index + 1 }));
  const failing = (samples: readonly Sample[], isFailed: (sample: Sample, index: number) => boolean): Sample[] =>
    samples.map((sample, index) => (isFailed(sample, index) ? { ...sample, ok: false, status: 503 } : sample));

  it.each([
    ['overall.p50Ms', 20, 10],
    ['overall.p99Ms', 100, 99],
    ['overall.p999Ms', 1_000, 999],
  ])('%s is measured from %d successes', (figure, count, measured) => {
    expect(judged(figure, 1_000, some(count))).toMatchObject({ result: 'pass', measured });
    expect(judged(figure, 1_000, some(count - 1))).toMatchObject({
      result: 'open',
      measured: null,
      reason: expect.stringContaining(`at least ${count}`),
    });
  });
  it('do not let fast failures improve the latency', () => {
    const samples = failing(some(200), (_, index) => index < 100);
    expect(judged('overall.p50Ms', 100, samples)).toMatchObject({ result: 'missed', measured: 150 });
    expect(judged('overall.errorRate', 0.1, samples)).toMatchObject({ result: 'missed', measured: 0.5 });
  });
  it('need 1,000 operations to meet an error rate of 0.001, but not to miss it', () => {
    expect(judged('overall.errorRate', 0.001, some(1_000)).result).toBe('pass');
    expect(judged('overall.errorRate', 0.001, some(999)).result).toBe('open');
    expect(
      judged(
        'overall.errorRate',
        0.001,
        failing(some(50), (_, index) => index === 0),
      ).result,
    ).toBe('missed');
  });
  it('exclude the single-zone clients of the lost zone', () => {
    const isLost = ({ device, zone, dueMs }: Sample) => device === 'zone' && zone === 1 && dueMs > 15_000 && dueMs < 19_000;
    expect(judged('overall.errorRate', 0, failing(quietSamples(), isLost)).result).toBe('pass');
  });
});

it('the default goals name existing figures and drills, and a healthy run meets those of zone-kill', () => {
  const { figures } = judge(evidence());
  for (const { figure, drills, except } of DEFAULT_GOALS) {
    expect(FIGURE_NAMES).toContain(figure);
    for (const drill of [...drills, ...except]) if (drill !== '*') expect(DRILL_NAMES).toContain(drill);
  }
  expect(judgeGoals('zone-kill', figures, DEFAULT_GOALS).filter(({ passed }) => !passed)).toEqual([]);
});
