/** A company's own catalog, edited through the admin routes and read through the REST API. */
import { lastValueFrom } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { accessOf, TOKEN_CALLER } from '@app/admin-api';
import { serviceContext, TriptychError } from '@app/contracts';
import { ALL_FILMS, editCatalog, genreSlug, shardOf } from '@app/films';
import { MemoryListStore } from '@app/list-store/testing';
import { CatalogReader, type FilmsService, storedFilms } from '@app/films/services';
import { aFilm, loadFilms } from '@app/films/testing';
import { SimClock } from '@app/time';
import { ANONYMOUS } from '@app/nest/access/caller';
import { catalogRoutes } from './catalog-routes.js';
import { openCursor, sealCursor } from '@app/nest/request/cursor';
import { TEST_SECRETS } from '../testing/create-test-gateway.js';
import { HomePage } from '../home/home-view.js';
import { askOverTime, testGateway, type TestGateway } from '../testing/test-gateway.js';

const STALKER = {
  title: 'Сталкер',
  genres: ['Фантастика', 'Drama'],
  imdbRating: 8.1,
  imdbVotes: 140_000,
  posterUrl: 'https://example.com/stalker.jpg',
  externalIds: { imdb: 'tt0079944' },
  custom: { languages: ['ru'] },
};
const context = () => serviceContext('test', Infinity);

let gateway: TestGateway;
/** The store that holds the served catalog. */
let store: MemoryListStore;
afterEach(() => gateway.close());

async function start(isHosted: boolean): Promise<void> {
  const clock = new SimClock();
  store = new MemoryListStore(clock);
  const films: FilmsService = { ...storedFilms(store, clock) };
  gateway = await testGateway({ clock, ...(isHosted ? { replacements: { films } } : { store, replacements: {} }) });
  gateway.app.get(CatalogReader).following$.subscribe();
}

const routes = () => catalogRoutes({ store, clock: gateway.clock, followed: gateway.app.get(CatalogReader).source });
async function admin(method: string, filmId: string, body?: unknown): Promise<any> {
  const route = routes().find((each) => each.method === method)!;
  return route.handle(route.body?.parse(body), { filmId }, TOKEN_CALLER);
}
const get = async (url: string): Promise<any> => (await askOverTime(gateway, encodeURI(url))).body;
const ids = async (url: string): Promise<string[]> => (await get(url)).items.map(({ id }: { id: string }) => id);
async function home(): Promise<Record<string, string[]>> {
  const { rows, degraded } = await get('/v1/users/ada/home');
  expect(degraded).toEqual([]);
  return Object.fromEntries(rows.map(({ title, cells }: any) => [title, cells.map(({ film }: any) => film.title)]));
}
const aSecondLater = () => gateway.clock.advance(1_010);

describe.each([
  ['the built-in films service', false],
  ['a hosted films service', true],
])('with %s', (_, isHosted) => {
  beforeEach(() => start(isHosted));

  it('an empty catalog gives empty responses', async () => {
    for (const query of ['', '?search=heat', '?genre=Drama', '?ids=heat'])
      expect(await get(`/v1/films${query}`)).toEqual({ items: [], nextCursor: null, total: 0 });
    expect([(await get('/v1/genres')).items, await home()]).toEqual([[], {}]);
  });

  it('an accented genre has a plain id, and its earlier id still filters films and favorites', async () => {
    await admin('PUT', 'taxi', { title: 'Taxi', genre: 'Comédie' });
    aSecondLater();
    await gateway.ask('PUT', '/v1/users/bob/favorites/taxi');
    expect((await get('/v1/genres')).items).toEqual([{ id: 'comedie', name: 'Comédie', count: 1 }]);
    for (const genre of ['comedie', 'Comédie', 'come-die']) {
      expect(await ids(`/v1/films?genre=${genre}`)).toEqual(['taxi']);
      expect((await get(`/v1/users/bob/favorites?genre=${genre}`)).items).toHaveLength(1);
    }

    await admin('PUT', 'rrr', { title: 'Rrr', genre: 'Comedie' });
    aSecondLater();
    await gateway.ask('PUT', '/v1/users/eve/favorites/rrr');
    expect(await ids('/v1/films?genre=comedie')).toEqual(['taxi', 'rrr']);
    expect((await get('/v1/users/eve/favorites?genre=Comedie')).items).toHaveLength(1);
  });

  it('search, genres, home rows and similar films follow each edit within a second', async () => {
    const versions = new Set([(await get('/v1/genres')).version]);
    const edited = async (method: string, id: string, body?: object): Promise<string> => {
      const { result } = await admin(method, id, body);
      aSecondLater();
      versions.add((await get('/v1/genres')).version);
      return result;
    };
    expect(await edited('PUT', 'heat', { title: 'Heat' })).toBe('added');
    expect(await home()).toEqual({ 'All films': ['Heat'] });

    expect(await edited('PUT', 'stalker', STALKER)).toBe('added');
    expect(await get('/v1/films/stalker')).toMatchObject({ ...STALKER, genre: 'Фантастика', year: null });
    expect(await home()).toEqual({ 'Top rated': ['Сталкер'], Drama: ['Сталкер'], Фантастика: ['Сталкер'] });
    for (const query of ['genre=фантастика', `genre=${genreSlug('Фантастика')}`, 'search=сталкр&genre=drama'])
      expect(await ids(`/v1/films?${query}`)).toEqual(['stalker']);
    await gateway.ask('PUT', '/v1/users/bob/favorites/stalker');
    expect((await get('/v1/users/bob/favorites?genre=Фантастика')).items).toHaveLength(1);

    expect(await edited('PUT', 'heat', { title: 'Cold', genre: 'Drama' })).toBe('changed');
    expect([await ids('/v1/films?search=heat'), await ids('/v1/films?search=cold')]).toEqual([[], ['heat']]);
    expect([(await home())['Drama'], await ids('/v1/films/heat/similar')]).toEqual([['Cold', 'Сталкер'], ['stalker']]);

    expect(await edited('DELETE', 'stalker')).toBe('removed');
    expect([await home(), await ids('/v1/films/heat/similar'), await ids('/v1/films?ids=stalker')]).toEqual([
      { Drama: ['Cold'] },
      [],
      [],
    ]);
    expect((await get('/v1/genres')).items).toEqual([{ id: 'drama', name: 'Drama', count: 1 }]);
    expect(versions.size).toBe(5);
  });
});

describe('the catalog in the store', () => {
  beforeEach(() => start(false));
  const put = (count: number) =>
    lastValueFrom(
      editCatalog(
        store,
        { put: Array.from({ length: count }, (_, at) => aFilm(`film-${at}`, { genre: `Genre ${at % 40}` })) },
        context,
      ),
    );

  it('shows an edit at once to a read at quorum', async () => {
    await admin('PUT', 'heat', { title: 'Heat' });
    expect([(await get('/v1/films/heat')).title, (await get('/v1/films')).total]).toEqual(['Heat', 1]);
  });

  it('does not claim a quorum for a film that it read from one replica', async () => {
    await admin('PUT', 'heat', { title: 'Heat' });
    const list = store.list.bind(store);
    vi.spyOn(store, 'list').mockImplementation((request, call) => {
      if (request.row === shardOf('heat').row) store.failNext(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few are up'));
      return list(request, call);
    });
    const page = (fallback?: 'ONE') =>
      lastValueFrom(storedFilms(store, gateway.clock).page({ limit: 1, level: 'QUORUM', fallback }, context()));
    await expect(page()).rejects.toMatchObject({ code: 'STORE_QUORUM_UNAVAILABLE' });
    expect(await page('ONE')).toMatchObject({ achieved: { level: 'ONE', fallback: true }, total: 1 });
  });

  it('has a home page that fits its description if a favorite has the longest id', async () => {
    const id = 'x'.repeat(128);
    await admin('PUT', id, STALKER);
    await admin('PUT', 'solaris', STALKER);
    await gateway.ask('PUT', `/v1/users/ada/favorites/${id}`);
    aSecondLater();
    expect(HomePage.parse(await get('/v1/users/ada/home')).rows[1]!.id).toBe(`because.${id}`);
  });

  it('keeps a cursor valid when its film is removed', async () => {
    await put(5);
    const { nextCursor, total } = await get('/v1/films?limit=2');
    for (const id of ['film-0', 'film-1']) await admin('DELETE', id);
    expect([total, await ids(`/v1/films?cursor=${nextCursor}`)]).toEqual([5, ['film-2', 'film-3', 'film-4']]);
  });

  it('accepts the cursor of an earlier release while its film exists, and issues none that such a release accepts', async () => {
    loadFilms(
      store,
      ['a', 'b', 'c'].map((id) => aFilm(id)),
    );
    const { position, item } = (await lastValueFrom(store.list({ ...ALL_FILMS, limit: 1 }, context()))).items[0]!;
    const url = `/v1/films?limit=1&cursor=${sealCursor({ position, item }, ALL_FILMS, ANONYMOUS, TEST_SECRETS)}`;
    const { items, nextCursor } = await get(url);
    expect([items[0].id, await ids(`/v1/films?cursor=${nextCursor}`)]).toEqual(['b', ['c']]);
    expect(() => openCursor(nextCursor, ALL_FILMS, ANONYMOUS, TEST_SECRETS)).toThrow('the cursor is invalid');
    await admin('DELETE', 'a');
    expect(await get(url)).toMatchObject({ status: 400, code: 'CURSOR_INVALID' });
  });

  it('has any number of genres, and costs no store call for the home page or a search', async () => {
    await put(400);
    aSecondLater();
    expect((await get('/v1/genres')).items).toHaveLength(40);
    expect((await get('/v1/films?genre=Opera')).detail).toMatch(/, and 10 more in \/v1\/genres$/);
    const calls = [vi.spyOn(store, 'list'), vi.spyOn(store, 'get')];
    expect([Object.keys(await home()).length, (await ids('/v1/films?search=flim')).length > 0]).toEqual([6, true]);
    expect(calls.flatMap(({ mock }) => mock.calls.map(([{ table }]) => table))).not.toContain('catalog');
  });

  it('has admin routes that validate their input, and need the admin role to write', async () => {
    expect(routes().map((route) => [route.method, accessOf(route), route.isAudited])).toEqual([
      ['GET', 'read', undefined],
      ['PUT', 'write', undefined],
      ['DELETE', 'write', undefined],
    ]);
    await expect(admin('GET', 'heat')).rejects.toMatchObject({ code: 'ITEM_NOT_FOUND' });
    await expect(admin('DELETE', '')).rejects.toThrow('filmId: must have');
    await expect(admin('PUT', 'heat', { id: 'ran', title: 'Ran' })).rejects.toThrow('id: must be the id in the path');
    await expect(admin('PUT', 'heat', { posterUrl: 'ftp://x' })).rejects.toThrow(
      /^title: must be text; posterUrl: must be an http/,
    );
    expect(await admin('DELETE', 'heat')).toEqual({ result: 'absent' });
    const { film } = await admin('PUT', 'stalker', STALKER);
    expect(await admin('PUT', 'stalker', await admin('GET', 'stalker'))).toEqual({ result: 'unchanged', film });
  });
});
