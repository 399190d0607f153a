/** What a request costs in calls of functions, with default settings. A change that makes requests dearer by a tenth fails here. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readFilms } from '@app/films';
import type { HomePage } from '../../apps/gateway/src/home/home-view.js';
import { eventually, localCluster, type LocalCluster } from '../support/local-cluster.js';
import { bytesAllocatedBy, callsPerRequest, debuggersOf } from './calls-per-request.js';

const USERS = 100;
const VIEWERS = 10;
const FILMS = 20;
const AT_ONCE = 20;
/** At most a tenth above what they cost on a quiet machine. */
const MOST = { list: 3_850, add: 7_800, batch: 115_000, page: 14_000, mixedBytes: 192_000 };
/** A young cluster compares its replicas and takes checkpoints beside the requests. It has this long to come to rest, ms. */
const RESTS_WITHIN_MS = 360_000;
const TIMEOUT_MS = 600_000;

let cluster: LocalCluster;
beforeAll(
  async () =>
    void (cluster = await localCluster({ nodesPerZone: 1, environment: { ...process.env, NODE_OPTIONS: '--inspect=0' } })),
);
afterAll(() => cluster?.end());

/** Repeated if it is refused, as on a busy machine. The lowest count of some rounds is that of rounds without refusals. */
async function request(method: string, user: string, film = '', body?: string): Promise<void> {
  await eventually(
    async () => {
      const reply = await fetch(`${cluster.gateway('a')}/v1/users/${user}/favorites${film}`, {
        method,
        ...(body && { body, headers: { 'content-type': 'application/json' } }),
      });
      await reply.text();
      return reply.status === 200;
    },
    60_000,
    `${method} succeeds`,
  );
}
const add = (user: string, film: string) => request('PUT', user, `/${film}`);

async function fill(round: string): Promise<void> {
  for (let user = 0; user < USERS; user += AT_ONCE) {
    await Promise.all(
      Array.from({ length: AT_ONCE }, async (_, other) => {
        for (let film = 0; film < FILMS; film++) await add(`${round}-${user + other}`, `film-${film}`);
        // Later reads find the page in memory.
        await request('GET', `${round}-${user + other}`);
      }),
    );
  }
}

it('an add to a list of 20 films, and the list, cost no more calls than before', { timeout: TIMEOUT_MS }, async () => {
  const debuggers = await debuggersOf(cluster);
  const least = { list: Infinity, add: Infinity };
  const deadlineMs = performance.now() + RESTS_WITHIN_MS;
  for (let round = 0; (least.list > MOST.list || least.add > MOST.add) && performance.now() < deadlineMs; round++) {
    await fill(`user-${round}`);
    const list = await callsPerRequest(debuggers, USERS, (user) => request('GET', `user-${round}-${user}`));
    const added = await callsPerRequest(debuggers, USERS, (user) => add(`user-${round}-${user}`, 'new'));
    console.log({ list, add: added });
    least.list = Math.min(least.list, list);
    least.add = Math.min(least.add, added);
  }
  expect(least.list).toBeLessThanOrEqual(MOST.list);
  expect(least.add).toBeLessThanOrEqual(MOST.add);
  // Fewer would mean that the count is wrong.
  expect(least.list).toBeGreaterThan(500);
  expect(least.add).toBeGreaterThan(1_000);
});

it('a batch of 100 adds costs no more calls than before', { timeout: TIMEOUT_MS }, async () => {
  const debuggers = await debuggersOf(cluster);
  const body = JSON.stringify({ add: Array.from({ length: 100 }, (_, film) => `film-${film}`) });
  let least = Infinity;
  const deadlineMs = performance.now() + RESTS_WITHIN_MS;
  for (let round = 0; least > MOST.batch && performance.now() < deadlineMs; round++) {
    // The first batch looks up the genres.
    await request('POST', `first-${round}`, '', body);
    least = Math.min(least, await callsPerRequest(debuggers, 20, (user) => request('POST', `batch-${round}-${user}`, '', body)));
    console.log({ batch: least });
  }
  expect(least).toBeLessThanOrEqual(MOST.batch);
  expect(least).toBeGreaterThan(5_000);
});

it('a mixed request allocates no more bytes than before', { timeout: TIMEOUT_MS }, async () => {
  const debuggers = await debuggersOf(cluster);
  let least = Infinity;
  const deadlineMs = performance.now() + RESTS_WITHIN_MS;
  for (let round = 0; least > MOST.mixedBytes && performance.now() < deadlineMs; round++) {
    const grow = async (user: string) => {
      for (let film = 0; film < FILMS; film++) await add(user, `film-${film}`).then(() => request('GET', user));
    };
    const bytes = await bytesAllocatedBy(debuggers, () =>
      Promise.all(Array.from({ length: AT_ONCE }, (_, user) => grow(`mixed-${round}-${user}`))),
    );
    least = Math.min(least, bytes / (2 * AT_ONCE * FILMS));
    console.log({ mixedBytes: least });
  }
  expect(least).toBeLessThanOrEqual(MOST.mixedBytes);
  expect(least).toBeGreaterThan(10_000);
});

const triptych = (...args: string[]) =>
  promisify(execFile)(process.execPath, ['dist/apps/cli/main.js', ...args, `--data=${cluster.dataDirectory}`]);

/** Repeated until the page is complete, because a degraded page may be cheaper. */
function homePage(user: string): Promise<void> {
  return eventually(
    async () => {
      const { rows, degraded } = (await (
        await fetch(`${cluster.gateway('a')}/v1/users/${user}/home`)
      ).json()) as Partial<HomePage>;
      return degraded?.length === 0 && rows!.flatMap(({ cells }) => cells).length === 150;
    },
    60_000,
    'the page is complete',
  );
}

it(
  'a home page of 150 cells, for a user with 20 favorites, stays within its budget of calls',
  { timeout: TIMEOUT_MS },
  async () => {
    const films = readFilms().slice(0, 600);
    const file = path.join(cluster.dataDirectory, 'films.json');
    writeFileSync(file, JSON.stringify(films));
    await triptych('catalog', 'import', file);
    // On a busy machine, the default timeouts would cause retries.
    await triptych('settings', 'page-time=500%');
    const dramas = films.filter(({ genre }) => genre === 'Drama').map(({ id }) => id);
    for (let user = 0; user < VIEWERS; user++) {
      await request('POST', `viewer-${user}`, '', JSON.stringify({ add: dramas.slice(user, user + FILMS) }));
      await homePage(`viewer-${user}`);
    }
    const debuggers = await debuggersOf(cluster);
    let least = Infinity;
    const deadlineMs = performance.now() + RESTS_WITHIN_MS;
    while (least > MOST.page && performance.now() < deadlineMs) {
      least = Math.min(least, await callsPerRequest(debuggers, 5 * VIEWERS, (at) => homePage(`viewer-${at % VIEWERS}`)));
      console.log({ page: least });
    }
    expect(least).toBeLessThanOrEqual(MOST.page);
    expect(least).toBeGreaterThan(3_000);
  },
);

it.each(['server', 'gateway', 'favorites-service'])(
  'the modules of %s share one scope, so no call passes a getter',
  (program) => {
    const bundle = readFileSync(new URL(`../../dist/apps/${program}/main.js`, import.meta.url), 'latin1');
    const isCalledDirectly = (name: string) => bundle.includes(`${name}(`) && !bundle.includes(`.${name})(`);
    expect(['encodeSeen', 'captureAsyncContext', 'createOperatorSubscriber'].filter((name) => !isCalledDirectly(name))).toEqual(
      [],
    );
  },
);
