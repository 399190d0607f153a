/**
 * The first seconds of the default local cluster under 500 requests a second, half of them adds, from devices that have no connection yet and
 * hang up after a second. On a slow machine, even a warm cluster cannot serve that many, so the rate is at most half of its peak.
 */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { plainOutput } from '@app/terminal';
import { catalogLoading } from '../../../libs/local-cluster/src/startup/catalog-loading.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import type { Orders, Phase, PhaseReport } from './generator.js';
import { warmUpsOf } from './warm-up-log.js';

const SECONDS = 6;

const start = (): Promise<LocalCluster> =>
  localCluster({ environment: { ...process.env, TRIPTYCH_LOG_LEVEL: 'info' }, ...catalogLoading(plainOutput(() => {})) });

async function load(urls: readonly string[], phase: Phase): Promise<PhaseReport> {
  const orders: Orders = { gateways: urls.map((url) => new URL(url).host), prefix: 'first', users: 200, phase };
  const generator = path.resolve('test/system/overload/generator.ts');
  return JSON.parse((await promisify(execFile)(process.execPath, [generator, JSON.stringify(orders)])).stdout) as PhaseReport;
}

let ratePerSecond: number;
beforeAll(async () => {
  const warm = await start();
  try {
    await load([warm.roundRobin], { kind: 'closed', devices: 24, seconds: 20 });
    const { good, seconds } = await load([warm.roundRobin], { kind: 'closed', devices: 96, seconds: SECONDS });
    ratePerSecond = Math.min(500, Math.round(good / seconds / 2));
    console.log(`warm peak: ${Math.round(good / seconds)}/s; the tests send ${ratePerSecond}/s`);
  } finally {
    await warm.end();
  }
});

let cluster: LocalCluster;
beforeEach(async () => void (cluster = await start()));
afterEach(() => cluster.end());

const gateways = (): string[] => ['a', 'b', 'c'].map((zone) => cluster.gateway(zone));

async function expectServed(what: string, urls: readonly string[]): Promise<void> {
  const { quarters, byStatus, refusedP50Ms, sent } = await load(urls, { kind: 'open', ratePerSecond, seconds: SECONDS });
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
  for (const { name } of cluster.processes) expect.soft(warmUpsOf(cluster, name), name).toEqual(['served']);
  await cluster.kill('zone-c');
  await cluster.start('zone-c');
  await eventually(async () => (await cluster.at('c').get('/health/ready')).status === 200, 30_000, 'gateway-c is ready');
  await expectServed('after a zone has returned', gateways());
  for (const name of ['c1', 'gateway-c']) expect.soft(warmUpsOf(cluster, name), name).toEqual(['served', 'served']);
});

it('so does the round robin', () => expectServed('through the round robin', [cluster.roundRobin]));
