/** The film catalog with real processes: loaded completely even if the first attempt was interrupted, and readable through any zone. */
import { readCatalog, readFilms, type Film } from '@app/films';
import type { ListStore } from '@app/list-store';
import { connectListStore } from '@app/store-client';
import { type CallContext, serviceContext, zoneId } from '@app/contracts';
import { systemClock } from '@app/time';
import { lastValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { plainOutput } from '@app/terminal';
import { fillCatalog, loadCatalog } from '../../../libs/local-cluster/src/startup/catalog-loader.js';
import { withoutSamples } from '../../../libs/local-cluster/src/startup/catalog-loading.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { untilServed } from '../../support/patient-requests.js';

const FILMS: readonly Film[] = readFilms();
const idsOf = (films: readonly Film[]): string[] => films.map(({ id }) => id).toSorted();

let cluster: LocalCluster;
const load = (): Promise<number> =>
  loadCatalog(
    cluster.connection,
    plainOutput(() => {}),
    new AbortController().signal,
  );
beforeAll(async () => {
  cluster = await localCluster();
});
afterAll(() => cluster.end());

/** Returns the body of a 200 response. A gateway's first request waits for the whole catalog, and can exceed its deadline. */
async function get(zone: string, route: string): Promise<any> {
  const { status, body } = await untilServed(() => cluster.at(zone).get(route));
  expect(status).toBe(200);
  return body;
}

/** All films of a listing, page by page, through each zone in turn. @param query '' or '&genre=...' */
async function paged(query: string, limit: number): Promise<Film[]> {
  const films: Film[] = [];
  let cursor: string | null = null;
  let turn = 0;
  do {
    const after: string = cursor === null ? '' : `&cursor=${encodeURIComponent(cursor)}`;
    const body = await get('abc'.charAt(turn++ % 3), `/v1/films?limit=${limit}${query}${after}`);
    expect(body.items.length).toBeLessThanOrEqual(limit);
    films.push(...(body.items as Film[]));
    cursor = body.nextCursor as string | null;
  } while (cursor !== null);
  return films;
}

async function connected<T>(ask: (store: ListStore) => Promise<T>): Promise<T> {
  const connection = connectListStore({
    seeds: cluster.processes.filter(({ role }) => role === 'store'),
    clusterId: cluster.clusterId,
    nodeName: 'test',
    zone: zoneId('zone-a'),
  });
  try {
    await eventually(() => connection.ready(), 30_000, 'the ring is known');
    return await ask(connection.store);
  } finally {
    connection.close();
  }
}

const context = (): CallContext => serviceContext('test', systemClock.monotonicMs() + 10_000);

describe('the catalog', () => {
  it('is there in part if its load was interrupted', async () => {
    const cut = new AbortController();
    const loaded = await connected((store) => {
      const writeAll = store.writeAll.bind(store);
      let writes = 0;
      store.writeAll = (request, itsContext) => {
        if (++writes === 12) cut.abort();
        return writeAll(request, itsContext);
      };
      return fillCatalog(
        store,
        FILMS,
        plainOutput(() => {}),
        cut.signal,
      );
    });
    const { length } = await connected((store) => lastValueFrom(readCatalog(store, context)));
    expect([loaded, length > 0, length < FILMS.length]).toEqual([0, true, true]);
  });

  it('is completed by the next start, in order', async () => {
    expect(await load()).toBe(FILMS.length);
    expect(await connected((store) => lastValueFrom(readCatalog(store, context)))).toEqual(FILMS);
  });

  it('is not loaded again once it is complete', async () => {
    expect(await load()).toBe(0);
  });

  it('shows each of the 3,202 films exactly once over its pages, whichever zone serves them', async () => {
    const films = await paged('', 200);
    expect(FILMS).toHaveLength(3_202);
    expect(films).toHaveLength(3_202);
    expect(idsOf(films)).toEqual(idsOf(FILMS));
  });

  it('can be filtered by genre, written as in the films or as an id', async () => {
    const western = FILMS.filter(({ genre }) => genre === 'Western');
    const romantic = FILMS.filter(({ genre }) => genre === 'Romantic Comedy');
    expect(idsOf(await paged('&genre=Western', 10))).toEqual(idsOf(western));
    expect(idsOf(await paged('&genre=romantic-comedy', 100))).toEqual(idsOf(romantic));
    expect(romantic.length).toBeGreaterThan(100);
    const { body } = await cluster.at('a').get('/v1/films?genre=Opera').expect(400);
    expect(body.detail).toMatch(/^genre: unknown; known: Drama, Comedy, /);
  });

  it('returns a film as published through each zone, and 404 for an unknown one', async () => {
    const inception = FILMS.find(({ id }) => id === 'inception-2010');
    for (const zone of ['a', 'b', 'c']) {
      const { body } = await cluster.at(zone).get('/v1/films/inception-2010').expect(200);
      expect(body).toEqual(inception);
    }
    const { body } = await cluster.at('a').get('/v1/films/no-such-film-1900').expect(404);
    expect(body.code).toBe('ITEM_NOT_FOUND');
  });

  it('takes changes through the admin port of one gateway, and every gateway follows', async () => {
    const gateway = cluster.processes.find(({ role }) => role === 'gateway')!;
    const admin = (method: 'PUT' | 'DELETE', film: string, body?: object) =>
      cluster.connection.admin(gateway, { method, path: `catalog/films/${film}`, body, timeoutMs: 10_000 });
    expect(await admin('PUT', 'stalker', { title: 'Сталкер', genre: 'Фантастика' })).toMatchObject({ result: 'added' });
    expect(await admin('DELETE', 'inception-2010')).toEqual({ result: 'removed' });
    for (const zone of ['a', 'b', 'c']) {
      await cluster.at(zone).get('/v1/films/inception-2010').expect(404);
      const found = async () => (await cluster.at(zone).get(encodeURI('/v1/films?search=сталкр'))).body.items?.[0]?.id;
      await eventually(async () => (await found()) === 'stalker', 10_000, `zone ${zone} finds the new film`);
    }
    const node = cluster.processes.find(({ role }) => role === 'store')!;
    const audit = async () =>
      JSON.stringify(await cluster.connection.admin(node, { method: 'GET', path: 'audit', timeoutMs: 10_000 }));
    for (const call of ['PUT /admin/catalog/films/stalker', 'DELETE /admin/catalog/films/inception-2010'])
      await eventually(async () => (await audit()).includes(call), 10_000, `the audit log has ${call}`);
  });

  it('is still there, and not loaded again, after a restart', async () => {
    const { dataDirectory } = cluster;
    await cluster.end({ keepData: true });
    cluster = await localCluster({ dataDirectory });
    expect(await load()).toBe(0);
    const kept = FILMS.map(({ id }) => id).filter((id) => id !== 'inception-2010');
    expect((await paged('', 500)).map(({ id }) => id)).toEqual([...kept, 'stalker']);
  });
});

it('a cluster that was started without the samples serves empty pages, and does not load them later', async () => {
  await cluster.end();
  cluster = await localCluster({ zones: 1, nodesPerZone: 1, ...withoutSamples() });
  expect(await load()).toBe(0);
  expect((await get('a', '/v1/films?search=heat')).items).toEqual([]);
  expect((await get('a', '/v1/users/ann/home')).rows).toEqual([]);
});
