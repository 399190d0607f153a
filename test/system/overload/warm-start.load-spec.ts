/**
 * The first seconds of the default local cluster under 500 requests a second, half of them adds, from devices that have no connection yet and
 * hang up after a second. On two cores that is close to the capacity of a warm cluster behind the round robin.
 */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { plainOutput } from '@app/terminal';
import { catalogLoading } from '../../../libs/local-cluster/src/startup/catalog-loading.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import type { Orders, PhaseReport } from './generator.js';

const SECONDS = 6;

let cluster: LocalCluster;
beforeEach(async () => {
  cluster = await localCluster({ environment: process.env, ...catalogLoading(plainOutput(() => {})) });
});
afterEach(() => cluster.end());

const gateways = (): string[] => ['a', 'b', 'c'].map((zone) => cluster.gateway(zone));

async function expectServed(what: string, urls: readonly string[]): Promise<void> {
  const phase = { kind: 'open', ratePerSecond: 500, seconds: SECONDS } as const;
  const orders: Orders = { gateways: urls.map((url) => new URL(url).host), prefix: 'first', users: 200, phase };
  const { stdout } = await promisify(execFile)(process.execPath, [
    path.resolve('test/system/overload/generator.ts'),
    JSON.stringify(orders),
  ]);
  const { quarters, byStatus, refusedP50Ms, sent } = JSON.parse(stdout) as PhaseReport;
  const shares = Array.from({ length: SECONDS }, (_, second) => {
    const sum = (key: 'good' | 'sent'): number =>
      quarters.slice(4 * second, 4 * second + 4).reduce((all, each) => all + each[key], 0);
    return Math.round((100 * sum('good')) / sum('sent'));
  });
  console.log(`${what}: ${shares.join('%, ')}% succeeded; statuses ${JSON.stringify(byStatus)}; 503 after ${refusedP50Ms} ms`);
  expect.soft(Math.min(...shares), 'percent that succeeded in the worst second').toBeGreaterThanOrEqual(80);
  expect.soft((byStatus[0] ?? 0) / sent, 'share of timeouts').toBeLessThan(0.01);
  expect.soft(refusedP50Ms).toBeLessThan(400);
}

it('the gateways serve at least 80% in every second after the start, and after a zone has returned', async () => {
  await expectServed('after the start', gateways());
  await cluster.kill('zone-c');
  await cluster.start('zone-c');
  await eventually(async () => (await cluster.at('c').get('/health/ready')).status === 200, 30_000, 'gateway-c is ready');
  await expectServed('after a zone has returned', gateways());
});

it('so does the round robin', () => expectServed('through the round robin', [cluster.roundRobin]));
