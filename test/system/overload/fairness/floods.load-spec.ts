/**
 * The control burns a core in the flooding application, because all hosts share this machine. Each quantile is the median of its
 * phases. In a pooled p99, one stall of the disk would fail a flood, or would hit the control and let every flood pass.
 */
import { expect, it } from 'vitest';
import { tableOf } from '@app/terminal';
import { lacks } from '../../../support/capability.js';
import { whyNoNamespaces } from '../../../support/hosts/host-network.js';
import { type TimedRequest, twoApplications } from './two-applications.js';

const ROUND = ['control', 'one item', 'watches', 'control', 'full list', 'one favorite'];
const ROUNDS = 5;
const PHASE_MS = 5_000;

const quantileOf = (values: readonly number[], quantile: number): number =>
  values.toSorted((x, y) => x - y)[Math.ceil(quantile * values.length) - 1]!;

it.skipIf(lacks('namespaces', whyNoNamespaces()))('no flood fails a request of the others, or doubles their p99', async () => {
  const { during } = await twoApplications();
  // Lets V8 compile the code of each path.
  for (const flood of ['many rows', ...ROUND]) await during(flood, 2_000);
  const phases: Record<string, TimedRequest[][]> = {};
  const served: Record<string, number> = {};
  for (let round = 0; round < ROUNDS; round++)
    for (const flood of ROUND) {
      const { requests, floodOutcomes } = await during(flood, PHASE_MS);
      (phases[flood] ??= []).push(requests);
      served[flood] = (served[flood] ?? 0) + (floodOutcomes['ok'] ?? 0);
    }

  const quantileMs = (flood: string, target: string, quantile: number): number => {
    const timesMs = phases[flood]!.map((requests) => requests.flatMap((one) => (one.target === target ? one.tookMs : [])));
    return quantileOf(
      timesMs.map((ofPhase) => quantileOf(ofPhase, quantile)),
      0.5,
    );
  };
  const rows = [['flood', 'its calls', 'requests to', 'p50 ms', 'p99 ms', 'p99 / control']];
  for (const flood of new Set(ROUND))
    for (const target of ['application', 'favorites']) {
      const [p50, p99] = [quantileMs(flood, target, 0.5), quantileMs(flood, target, 0.99)];
      const ratio = p99 / quantileMs('control', target, 0.99);
      rows.push([flood, `${served[flood]}`, target, p50.toFixed(1), p99.toFixed(1), ratio.toFixed(2)]);
      expect.soft(ratio, `${flood}: ${target}`).toBeLessThanOrEqual(2);
      if (flood !== 'control') expect.soft(served[flood], `${flood} was served too`).toBeGreaterThan(1_000);
    }
  console.log(tableOf(rows).join('\n'));
  const measured = Object.values(phases).flat(2);
  expect(measured.filter(({ outcome }) => outcome !== 'ok')).toEqual([]);
});
