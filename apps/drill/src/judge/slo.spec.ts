import { describe, expect, it } from 'vitest';
import { evidence } from '../testing/made-up-run.js';
import { DRILL_NAMES } from '../script/named-drills.js';
import type { Bound } from './figures.js';
import { DEFAULT_GOALS, judgeGoals, readGoals, type Judged } from './slo.js';
import { judge } from './verdict.js';

describe('goals', () => {
  it('are met or missed; a figure that was not measured misses its goal', () => {
    const goals = readGoals(
      Buffer.from(
        '{"goals":[{"drills":["*"],"figure":"a","atMost":5},{"drills":["d"],"figure":"b","atLeast":2,"atMost":9},{"drills":["d"],"figure":"c","atMost":1},{"drills":["other"],"figure":"a","atMost":0},{"drills":["*"],"except":["d"],"figure":"a","atMost":0}]}',
      ),
      'file',
    );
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
  it.each([
    ['{', /^slo\.json is not valid JSON/],
    ['{"goals":[]}', /^slo\.json: goals: /],
    ['{"goals":[{"drills":["*"],"figure":"a"}]}', /^slo\.json: goals\.0: needs atMost or atLeast/],
    ['{"goals":[{"drills":["*"],"figure":"a","atmost":1}]}', /atmost/],
  ])('with a mistake are refused, with its place: %s', (text, error) =>
    expect(() => readGoals(Buffer.from(text), 'slo.json')).toThrow(error),
  );
  it('for an unknown figure are missed, and list the known ones', () => {
    expect(judgeGoals('d', { a: 1 }, [{ drills: ['*'], except: [], figure: 'b', atMost: 1 }])).toEqual([
      { figure: 'b', target: 'unknown measurement; expected one of a', measured: null, passed: false, result: 'missed' },
    ]);
  });
});

it('the default goals name existing figures and drills, and a healthy run meets those of zone-kill', () => {
  const { figures } = judge(evidence());
  for (const { figure, drills, except } of DEFAULT_GOALS) {
    expect(figures).toHaveProperty([figure]);
    for (const drill of [...drills, ...except]) if (drill !== '*') expect(DRILL_NAMES).toContain(drill);
  }
  expect(judgeGoals('zone-kill', figures, DEFAULT_GOALS).filter(({ passed }) => !passed)).toEqual([]);
});
