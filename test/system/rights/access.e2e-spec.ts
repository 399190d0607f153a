/** `npm start -- --auth`: nothing is served without a token, and everything that comes with the cluster has one. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runOn } from '../../../apps/cli/src/testing/cluster-commands.js';
import { lacks } from '../../support/capability.js';
import { launchBrowser, NO_BROWSER } from '../../support/chromium.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';

const LIST = '/v1/users/ann/favorites';
const programs = path.resolve('dist/apps');

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await localCluster({
    nodesPerZone: 1,
    auth: true,
    environment: { ...process.env, TRIPTYCH_CORS: 'http://127.0.0.1:*' },
    console: path.join(programs, 'console'),
    tv: path.join(programs, 'tv'),
  });
}, 120_000);
afterAll(() => cluster?.end(), 30_000);

/** Runs a program of the build to its end. */
async function run(program: string, ...words: string[]): Promise<{ readonly code: number; readonly output: string }> {
  const child = spawn(process.execPath, [path.join(programs, program), ...words, '--data', cluster.dataDirectory], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
  const [code] = (await once(child, 'close')) as [number];
  return { code, output };
}
async function headersFor(...args: string[]): Promise<{ authorization: string }> {
  const lines: string[] = [];
  await runOn(cluster.dataDirectory, ['token', ...args], (line) => lines.push(line));
  return { authorization: `Bearer ${lines.join('')}` };
}
const statusOf = async (url: string, headers: Record<string, string> = {}, method = 'GET'): Promise<number> =>
  (await fetch(url, { method, headers })).status;

it('serves users their own lists, and services all, through every gateway and the round robin', async () => {
  const [ann, bob, service] = await Promise.all([
    headersFor('ann'),
    headersFor('bob'),
    headersFor('recommender', '--role', 'service'),
  ]);
  expect(await statusOf(`${cluster.gateway('a')}${LIST}/heat-1995`, ann, 'PUT')).toBe(200);
  for (const url of [cluster.gateway('b'), cluster.gateway('c'), cluster.roundRobin]) {
    const statuses = await Promise.all([{}, bob, ann, service].map((headers) => statusOf(url + LIST, headers)));
    expect([url, ...statuses]).toEqual([url, 401, 403, 200, 200]);
  }
});

it('serves the lists of the profiles that a token names', async () => {
  const headers = await headersFor('cy', '--profiles', 'kid,ann');
  const statuses = ['cy', 'kid', 'ann', 'bob'].map((user) =>
    statusOf(`${cluster.roundRobin}/v1/users/${user}/favorites`, headers),
  );
  expect(await Promise.all(statuses)).toEqual([200, 200, 200, 403]);
});

it('accepts existing tokens after a gateway restarts', async () => {
  const ann = await headersFor('ann');
  await cluster.kill('gateway-a');
  await cluster.start('gateway-a');
  await eventually(async () => (await statusOf(`${cluster.gateway('a')}/health/ready`)) === 200, 60_000, 'the gateway is ready');
  expect(await statusOf(cluster.gateway('a') + LIST, ann)).toBe(200);
});

it('lets the console write to a list', async () => {
  const { origin, hash } = new URL(cluster.consoleUrl!);
  const headers = { authorization: `Bearer ${hash.replace('#token=', '')}` };
  const answer = await fetch(`${origin}/console/zones/zone-a/users/ann/favorites/alien-1979`, { method: 'PUT', headers });
  expect(await answer.json()).toMatchObject({ status: 200, problem: null });
});

it('lets the drill load it', async () => {
  const { code, output } = await run('cli/main.js', 'drill', '--peak', '--users', '5', '--list-size', '2');
  expect([code, output]).toEqual([0, expect.stringMatching(/^peak: [1-9]\d* operations per second/m)]);
});

describe.skipIf(lacks('chromium', NO_BROWSER))('the TV', () => {
  it('shows the list with the printed address, and says what is missing without it', async () => {
    await statusOf(`${cluster.gateway('a')}${LIST}/heat-1995`, await headersFor('ann'), 'PUT');
    const browser = await launchBrowser();
    try {
      const [known, stranger] = [await browser.newPage(), await (await browser.newContext()).newPage()];
      await known.goto(cluster.tvUrl!);
      const cards = known.getByRole('row', { name: 'My list', exact: true }).getByRole('gridcell');
      await cards.first().waitFor();
      expect(await cards.evaluateAll((all: any[]) => all.map((card) => card.dataset.film as string))).toContain('heat-1995');
      await stranger.goto(cluster.tvUrl!.replace(/#.*/, ''));
      await stranger
        .getByRole('status')
        .filter({ hasText: 'Open this page with the URL that the cluster printed at startup' })
        .waitFor();
    } finally {
      await browser.close();
    }
  }, 120_000);
});
