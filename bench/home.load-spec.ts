/**
 * Home pages under load, with real processes: 100 pages of 150 cells per second, first healthy, then with one zone ten times slower,
 * then with that zone dead. To print the results: `TRIPTYCH_PRINT=1 npm run test:load -- bench/home`.
 */
import path from 'node:path';
import { adminToken } from '@app/admin-api';
import { zoneId } from '@app/contracts';
import { connectListStore } from '@app/store-client';
import { readFilms } from '@app/films';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { plainOutput } from '@app/terminal';
import { fillCatalog } from '../libs/local-cluster/src/startup/catalog-loader.js';
import { concurrently, eventually, localCluster, type LocalCluster } from '../test/support/local-cluster.js';
import { runOpenLoop } from '../test/support/load/timed-load.js';

const PER_SECOND = 100;
const SECONDS = Number(process.env.TRIPTYCH_HOME_SECONDS ?? 30);
const DEADLINE_MS = 300;
/** The added delay in each direction. A local call takes about a millisecond. */
const SLOW_MS = 10;
const USERS = Array.from({ length: 50 }, (_, number) => `user-${number}`);

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await localCluster({ nodesPerZone: 1 });
  const seeds = cluster.plan.processes.filter(({ role }) => role === 'store');
  const connection = connectListStore({ seeds, clusterId: cluster.clusterId, nodeName: 'test', zone: zoneId('zone-a') });
  await eventually(() => connection.ready(), 30_000, 'the ring is known');
  await fillCatalog(
    connection.store,
    readFilms().slice(0, 800),
    plainOutput(() => {}),
    new AbortController().signal,
  );
  connection.close();
  const { body } = await cluster.at('a').get('/v1/films?genre=Drama&limit=25').expect(200);
  const films = (body.items as { id: string }[]).map(({ id }) => id);
  await concurrently(USERS, 8, async (user) => {
    for (const film of films.slice(0, 5))
      await cluster.at('b').put(`/v1/users/${user}/bookmarks/${film}`).send({ secondsWatched: 60 }).expect(200);
    for (const film of films.slice(3, 8))
      await cluster.at('c').put(`/v1/users/${user}/ratings/${film}`).send({ stars: 3 }).expect(200);
    await cluster.at('a').put(`/v1/users/${user}/favorites/${films[9]}`).send({}).expect(200);
  });
  await measure('abc', 5);
});
afterAll(() => cluster.end());

async function measure(zones: string, seconds: number) {
  const { failures, latencies, requests } = await runOpenLoop({
    perSecond: PER_SECOND,
    seconds,
    next: (index) => ({
      method: 'GET',
      url: `${cluster.gateway(zones.charAt(index % zones.length))}/v1/users/${USERS[index % USERS.length]}/home`,
    }),
  });
  const atMs = (percentile: number): number => Math.round(latencies.getValueAtPercentile(percentile) / 100) / 10;
  return { requests, failures, p50: atMs(50), p99: atMs(99), p999: atMs(99.9), max: Math.round(latencies.maxValue / 100) / 10 };
}

/** Slows down all traffic to and from zone-c. */
async function slowDown(): Promise<void> {
  const slow = { delayMs: SLOW_MS, jitterMs: SLOW_MS / 2 };
  for (const { name, zone, role, adminPort } of cluster.processes) {
    if (role !== 'store' && role !== 'gateway') continue;
    const rule = zone === 'zone-c' ? { peer: '*', fault: slow } : { peer: 'c1', fault: slow };
    const response = await fetch(`http://127.0.0.1:${adminPort}/admin/faults`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${adminToken(path.join(cluster.dataDirectory, 'admin.token'))}`,
        'content-type': 'application/json',
      },
      body: JSON.stringify(rule),
    });
    expect([name, response.status]).toEqual([name, 200]);
  }
}

async function wholePages(zones: string): Promise<string> {
  let whole = 0;
  for (let index = 0; index < 30; index++) {
    const page = (await (
      await fetch(`${cluster.gateway(zones.charAt(index % zones.length))}/v1/users/${USERS[index]}/home`)
    ).json()) as { degraded: unknown[] };
    if (page.degraded.length === 0) whole++;
  }
  return `${whole}/30`;
}

describe('100 home pages a second', () => {
  it('meet their deadline in 999 of 1,000 cases: healthy, with a zone ten times slower, and with it dead', async () => {
    const phases: Record<string, Awaited<ReturnType<typeof measure>> & { whole: string }> = {};
    phases['well'] = { ...(await measure('abc', SECONDS)), whole: await wholePages('abc') };
    await slowDown();
    phases['slow'] = { ...(await measure('abc', SECONDS)), whole: await wholePages('abc') };
    await cluster.kill('zone-c');
    phases['dead'] = { ...(await measure('ab', SECONDS)), whole: await wholePages('ab') };
    if (process.env.TRIPTYCH_PRINT) console.table(phases);
    for (const [phase, { failures, p999 }] of Object.entries(phases)) {
      expect([phase, failures]).toEqual([phase, []]);
      expect(p999, phase).toBeLessThanOrEqual(DEADLINE_MS);
    }
  });
});
