import { expect, it } from 'vitest';
import { linesOf } from '../report/report-table.js';
import type { Fault } from '../script/drill-script.js';
import { claim, evidence, madeUpReport, quietSamples, span, START_MS } from '../testing/made-up-run.js';
import { judgeGoals } from './slo.js';
import { judge } from './verdict.js';

const external: Fault = { kind: 'external', zone: 'zone-b', recoverS: 0 };
const spans = [span(external, 10_000, 14_000)];
const during = { sentMs: START_MS + 11_000, endMs: START_MS + 11_002 };
const balanced = { plan: { ...evidence().plan, isBalanced: true } };

it('passes a run in which only the clients of the zone with an external fault fail', () => {
  const samples = quietSamples().map((sample) => {
    const isHit = sample.device === 'zone' && sample.zone === 1 && Math.abs(sample.dueMs - START_MS - 12_000) < 2_000;
    return isHit ? { ...sample, ok: false, status: null } : sample;
  });
  const { outcome, figures, failures } = madeUpReport({ samples, spans });
  expect([outcome, figures['survivors.failed'], figures['cutOff.answeredShare']]).toEqual(['passed', 0, 0]);
  expect(new Set(failures.map(({ who }) => who))).toEqual(new Set(['clients of zone-b, affected']));
});

it('measures the share of the requests that a faulty zone served', () => {
  const verdictWith = (...gateways: number[]) =>
    judge(evidence({ spans, run: { claims: [claim(1), ...gateways.map((gateway) => claim(gateway, during))] } }));
  expect(verdictWith(0, 2)).toMatchObject({ figures: { 'faultyZone.servedShare': 0 }, notes: [] });
  expect(verdictWith(0, 1, 2).figures['faultyZone.servedShare']).toBe(1 / 3);
});

it('does not pass a goal for the clients of a zone through a load balancer', () => {
  const { figures, notes } = judge(evidence({ spans, more: balanced }));
  const goal = { drills: ['*'], except: [], figure: 'survivors.failed', atMost: 0 };
  expect(judgeGoals('mine', figures, [goal])).toMatchObject([{ result: 'open' }]);
  expect(notes).toEqual([expect.stringContaining('cannot be measured through a load balancer')]);
});

it('finds out from the headers that a load balancer never used a zone', () => {
  const claims = [claim(0), claim(0, { gateway: 1 }), claim(2)];
  expect(judge(evidence({ run: { claims }, more: balanced }))).toMatchObject({
    faultsOfTheDrill: [],
    notes: expect.arrayContaining([expect.stringContaining('no response came from a gateway of zone-b')]),
  });
});

it.each([
  [true, 'failed', 1, [expect.stringContaining('repeated a write')]],
  [false, 'passed', 0, []],
  [null, 'passed', undefined, [expect.stringContaining('could not test whether')]],
])('judges a load balancer for which repeatsWrites is %s', (repeatsWrites, ...expected) => {
  const { outcome, figures, notes } = madeUpReport({ more: { repeatsWrites } });
  expect([outcome, figures['promises.repeatedWrites'], notes]).toEqual(expected);
});

it('fails a stopped drill with the reason, even if the run was too short to measure', () => {
  const report = madeUpReport({ run: { claims: [] }, more: { stopReason: 'the error rate reached 9%' } });
  expect(report.outcome).toBe('failed');
  expect(linesOf(report)).toContain('service: bad: the drill was stopped, because the error rate reached 9%');
});

it('does not pass if a load balancer removes the Consistency-Achieved header', () => {
  const { outcome, faultsOfTheDrill } = madeUpReport({ run: { claims: [] }, more: balanced });
  expect([outcome, faultsOfTheDrill]).toEqual(['not measured', ['no response had a Consistency-Achieved header']]);
});
