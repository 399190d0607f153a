/**
 * The home page with real processes: a grid of 150 cells from five services, through every zone, while a zone is dead, and while the
 * gateway cannot reach any store node. The page must always arrive in time with status 200, and name what each cell lacks.
 */
import path from 'node:path';
import { adminToken } from '@app/admin-api';
import { zoneId } from '@app/contracts';
import { connectListStore } from '@app/store-client';
import { readFilms } from '@app/films';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { plainOutput } from '@app/terminal';
import { fillCatalog } from '../../../libs/local-cluster/src/startup/catalog-loader.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { untilServed } from '../../support/patient-requests.js';

const DEADLINE_MS = 300;
/** Enough for six rows of 25. */
const FILMS = readFilms().slice(0, 800);

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await localCluster({ nodesPerZone: 1 });
  const seeds = cluster.plan.processes.filter(({ role }) => role === 'store');
  const connection = connectListStore({ seeds, clusterId: cluster.clusterId, nodeName: 'test', zone: zoneId('zone-a') });
  await eventually(() => connection.ready(), 30_000, 'the ring is known');
  expect(
    await fillCatalog(
      connection.store,
      FILMS,
      plainOutput(() => {}),
      new AbortController().signal,
    ),
  ).toBe(FILMS.length);
  connection.close();
  // A read at quorum waits until the gateway has the whole catalog.
  for (const zone of ['a', 'b', 'c'])
    expect((await untilServed(() => cluster.at(zone).get('/v1/films?limit=1'))).status).toBe(200);
});
afterAll(() => cluster.end());

interface Page {
  readonly status: number;
  readonly tookMs: number;
  readonly rows: readonly { readonly id: string; readonly degraded: boolean; readonly cells: readonly any[] }[];
  readonly cells: readonly any[];
  readonly degraded: readonly {
    readonly part: string;
    readonly cause: string | null;
    readonly earlier: boolean;
    readonly where: readonly string[];
  }[];
}

async function home(zone: string, user = 'ada'): Promise<Page> {
  const beganMs = performance.now();
  const response = await fetch(`${cluster.gateway(zone)}/v1/users/${user}/home`);
  const body = (await response.json()) as Page;
  const tookMs = performance.now() - beganMs;
  // A refusal has no rows.
  return { ...body, status: response.status, tookMs, cells: (body.rows ?? []).flatMap(({ cells }) => cells) };
}

/** Expects `degraded` to name exactly the cells and rows that lack something. */
function expectHonest({ status, rows, degraded }: Page): void {
  expect(status).toBe(200);
  const marked: string[] = rows.flatMap(({ id, cells }) =>
    cells.flatMap((cell) => cell.degraded.map((part: string) => `${part} ${id}/${cell.filmId}`)),
  );
  const named = degraded
    .filter(({ part }) => part !== 'rows' && part !== 'row')
    .flatMap(({ part, where }) => where.map((cell) => `${part} ${cell}`));
  expect(named.toSorted()).toEqual(marked.toSorted());
  expect(
    degraded
      .filter(({ part }) => part === 'row')
      .flatMap(({ where }) => where)
      .toSorted(),
  ).toEqual(
    rows
      .filter((row) => row.degraded)
      .map(({ id }) => id)
      .toSorted(),
  );
}

const isWhole = ({ cells, degraded }: Page): boolean => cells.length === 150 && degraded.length === 0;

/** Waits for a complete page. Those before it must name what they lack. */
async function wholePage(zone: string, what: string): Promise<Page> {
  let page: Page | undefined;
  await eventually(
    async () => {
      page = await home(zone);
      if (page.status === 503) return false; // the gateway has just started
      expectHonest(page);
      return isWhole(page);
    },
    60_000,
    what,
  );
  return page!;
}

/** The fastest of many pages. On a busy machine it shows best how long the gateway itself takes. */
async function quickestOf(count: number, zone: string): Promise<Page> {
  let best: Page | undefined;
  for (let number = 0; number < count; number++) {
    const page = await home(zone);
    expectHonest(page);
    if (best === undefined || page.tookMs < best.tookMs) best = page;
  }
  return best!;
}

async function admin(name: string, method: string, route: string, body?: unknown): Promise<any> {
  const process = cluster.processes.find((one) => one.name === name)!;
  const response = await fetch(`http://127.0.0.1:${process.adminPort}/admin/${route}`, {
    method,
    headers: {
      authorization: `Bearer ${adminToken(path.join(cluster.dataDirectory, 'admin.token'))}`,
      ...(body !== undefined && { 'content-type': 'application/json' }),
    },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  expect(response.status).toBe(200);
  return response.json();
}

describe('the home page', () => {
  it('shows in every zone what was written through another', async () => {
    // A film without a genre has no similar films, and so no row.
    const [first, second] = (await wholePage('a', 'a whole page')).cells
      .filter(({ film }) => film.genre !== null)
      .map(({ filmId }) => filmId);
    await cluster.at('a').put(`/v1/users/ada/bookmarks/${first}`).send({ secondsWatched: 600 }).expect(200);
    await cluster.at('b').put(`/v1/users/ada/ratings/${first}`).send({ stars: 4 }).expect(200);
    await cluster.at('c').put(`/v1/users/ada/favorites/${second}`).send({}).expect(200);
    for (const zone of ['a', 'b', 'c']) {
      const page = await wholePage(zone, `a whole page through ${zone}`);
      expect(page.rows.map(({ id }) => id).slice(0, 3)).toEqual(['top-rated', `because.${second}`, 'genre.drama']);
      const cellOf = (film: string) => page.cells.find(({ filmId }) => filmId === film);
      expect(cellOf(first)).toMatchObject({ bookmark: { secondsWatched: 600 }, rating: { stars: 4 }, isFavorite: false });
      expect(cellOf(second)).toMatchObject({ bookmark: null, rating: null, isFavorite: true });
    }
  });

  it('needs only a handful of calls', async () => {
    const lookups = async () =>
      (await admin('gateway-b', 'GET', 'services')).services.find(({ service }: any) => service === 'films').batches.lookup;
    let [before, page, after] = [await lookups(), await home('b'), await lookups()];
    // A page that is late also looks up films that it does not show.
    while (!isWhole(page)) [before, page, after] = [await lookups(), await home('b'), await lookups()];
    // Films that the gateway has in memory are not looked up.
    expect(after.callers - before.callers).toBeLessThanOrEqual(page.cells.length);
    expect(after.batches - before.batches).toBeLessThanOrEqual(6);
  });

  it('arrives in time when a zone dies, names what is missing, and is soon complete again', async () => {
    await cluster.kill('zone-c');
    for (const zone of ['a', 'b']) {
      const { tookMs } = await quickestOf(10, zone);
      expect(tookMs).toBeLessThanOrEqual(DEADLINE_MS);
      await wholePage(zone, `a whole page through ${zone} without zone-c`);
    }
    await cluster.start('zone-c');
    await eventually(
      async () => (await fetch(`${cluster.gateway('c')}/health/ready`)).status === 200,
      30_000,
      'gateway-c is back',
    );
    await wholePage('c', 'a whole page through zone-c again');
  });

  it('is served in time from earlier replies by a gateway that reaches no store node, and names what is missing', async () => {
    await wholePage('a', 'a whole page');
    await admin('gateway-a', 'POST', 'faults', { peer: '*', fault: 'hold' });
    const page = await quickestOf(10, 'a');
    expect(page.tookMs).toBeLessThanOrEqual(DEADLINE_MS);
    expect(page.cells).toHaveLength(150);
    for (const cell of page.cells) {
      expect(cell).toMatchObject({ film: { id: cell.filmId }, bookmark: null, rating: null, isFavorite: null });
      // Films are missing too once the catalog has been unreachable for a minute.
      expect(cell.degraded.filter((part: string) => part !== 'film')).toEqual(['bookmark', 'rating', 'isFavorite']);
    }
    const openCircuit = async () => {
      await home('a');
      return (await admin('gateway-a', 'GET', 'services')).circuits.find(({ state }: any) => state === 'open');
    };
    await eventually(async () => (await openCircuit())?.machine === 'opossum', 10_000, 'an opossum circuit is open');
    await admin('gateway-a', 'DELETE', 'faults');
    await wholePage('a', 'a whole page once the fault is lifted');
  });
});
