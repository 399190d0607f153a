import type { StoreReport } from '@app/admin-api';
import { describe, expect, it } from 'vitest';
import type { AdminConnection } from '../admin-call.js';
import { problemLines, problemsOf } from '../status-report.js';
import { purgeStatusOf } from './purge-status.js';
import { type Survey, surveyCluster } from './survey.js';

const NAMES = ['a1', 'b1', 'c1'];
const record = { processes: NAMES.map((name) => ({ name, role: 'store', state: 'running' })) } as unknown as Survey['record'];

/** @param offsets the bounds of each node's clock offset, in seconds */
const surveyOf = (offsets: readonly (readonly [number, number])[], reports: readonly StoreReport[] = []): Survey => ({
  record,
  stores: new Map(reports.map((report, at) => [NAMES[at]!, report])),
  gateways: new Map(),
  clocks: new Map(offsets.map(([least, most], at) => [NAMES[at]!, { leastMs: 1_000 * least, mostMs: 1_000 * most }])),
});
const exactly = (...offsets: number[]) => offsets.map((offset) => [offset, offset] as const);

describe('status', () => {
  it("names the host whose clock differs, whatever the time on the operator's machine", () => {
    expect(problemLines(problemsOf(surveyOf(exactly(900, 1_200, 901))))).toEqual([
      expect.stringContaining('b1 has a problem: its clock is 299 s ahead of the other hosts'),
    ]);
    expect(problemsOf(surveyOf(exactly(0, 0, -60)))).toMatchObject([
      { process: 'c1', kind: 'clock', detail: expect.stringContaining('60 s behind') },
    ]);
  });

  it('does not take a slow response for an offset', () => {
    expect(
      problemsOf(
        surveyOf([
          [0, 0],
          [-8, 0],
          [0, 8],
        ]),
      ),
    ).toEqual([]);
  });

  it('reads the clock of each process that reports one', async () => {
    const admin = async ({ name }: { name: string }) =>
      name === 'c1' ? {} : { wallMs: Date.now() + (name === 'a1' ? 300_000 : 0) };
    const survey = await surveyCluster({ status: async () => record, admin } as unknown as AdminConnection);
    expect([...survey.clocks!.keys()]).toEqual(['a1', 'b1']);
    expect(problemsOf(survey)).toMatchObject([{ process: 'a1', kind: 'clock' }]);
  });
});

describe('the purge of a cluster', () => {
  const purged = (purgedBeforeMs: number | null, ...setAside: string[]): StoreReport => ({
    purge: { purgedBeforeMs, withinMs: 10, setAside },
  });

  it('is as old as that of its last node, less the difference between the clocks', () => {
    const reports = [purged(9_000), purged(7_000), purged(8_000)];
    expect(purgeStatusOf(surveyOf(exactly(0, 2, 0), reports))).toEqual({ purgedBeforeMs: 5_000, withinMs: 10, obstacles: [] });
    expect(purgeStatusOf(surveyOf([], reports.with(0, purged(null))))!.purgedBeforeMs).toBe(0);
  });

  it.each([
    [[], 'c1 does not respond'],
    [[{}], 'c1 does not purge'],
    [[purged(9_000, 'data.set-aside-1')], 'c1 has set aside data.set-aside-1'],
  ])('is not confirmed with the report %j', (last, reason) => {
    const status = purgeStatusOf(surveyOf([], [purged(9_000), purged(9_000), ...last]));
    expect(status).toMatchObject({ purgedBeforeMs: 0, obstacles: [expect.stringContaining(reason)] });
  });
});
