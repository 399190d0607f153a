/** Reads of a user's lists. test/system/engines/list-reads.spec.ts walks changing lists on each engine. */
import { map, throwError } from 'rxjs';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { serviceContext, TriptychError } from '@app/contracts';
import { defineList } from '@app/services';
import { aFilm, catalogWrites } from '@app/films/testing';
import { DEFAULT_SETTINGS, LiveSettings } from '@app/settings';
import { CatalogReader } from '@app/films/services';
import { ANONYMOUS } from '../access/caller.js';
import { SECRETS } from '../configuration/gateway-options.js';
import { ListsModule } from '../lists/lists.module.js';
import { sealCursor } from '../request/cursor.js';
import { IdentityProvider } from '../../../../apps/gateway/src/testing/identity-provider.js';
import { askOverTime, type Reply, testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';

const TITLES = { z: 'Zulu', r10: 'Rocky 10', e2: 'élite', r2: 'rocky 2', e1: 'Elite', a: 'Amélie' };
const ADDED = ['z', 'unknown-2', 'r10', 'e2', 'r2', 'unknown-1', 'e1', 'a'];
const BY_TITLE = ['a', 'e1', 'e2', 'r2', 'r10', 'z', 'unknown-1', 'unknown-2'];
const BODIES = { favorites: undefined, bookmarks: { secondsWatched: 1 }, ratings: { stars: 1 }, seen: undefined };
const LIST = '/v1/users/ann/favorites';
const LONG = '/v1/users/long/favorites';
const context = serviceContext('test', Infinity);

let gateway: TestGateway;
beforeAll(async () => {
  gateway = await testGateway({ imports: [ListsModule.forFeature(defineList('seen', { kind: 'set' }))] });
  for (const write of catalogWrites(Object.entries(TITLES).map(([id, title]) => aFilm(id, { title }))))
    gateway.store.write(write, context).subscribe();
  gateway.app.get(CatalogReader).following$.subscribe();
  for (const [at, id] of ADDED.entries()) {
    gateway.clock.advance(100);
    for (const [list, body = list === 'favorites' ? { device: at % 2 === 0 ? 'tv' : 'phone' } : undefined] of Object.entries(
      BODIES,
    ))
      await gateway.ask('PUT', `/v1/users/ann/${list}/${id}`, { body });
  }
  await gateway.ask('PATCH', `${LIST}/a`, { body: { position: 'first' } });
  for (let film = 0; film < 1_200; film++)
    gateway.services.favorites.add({ user: 'long', film: `f${film}`, device: 'tv' }, context).subscribe();
});
afterAll(() => gateway.close());
beforeEach(() => void vi.restoreAllMocks());

const get = (url: string, headers = {}, over = gateway): Promise<Reply> => askOverTime(over, url, { headers });
const idsOf = ({ body }: Reply): string[] => body.items.map(({ filmId, itemId }: Record<string, string>) => filmId ?? itemId);

/** Reads all pages, and checks that they are full and have the right total. */
async function walk(url: string, over = gateway): Promise<string[]> {
  const pages = [await get(`${url}&limit=3`, {}, over)];
  for (let cursor; (cursor = pages.at(-1)!.body.nextCursor);) pages.push(await get(`${url}&limit=3&cursor=${cursor}`, {}, over));
  const ids = pages.flatMap(idsOf);
  expect(pages.map(({ body }) => body.total)).toEqual(Array.from({ length: Math.ceil(ids.length / 3) }, () => ids.length));
  return ids;
}

async function readsFor(url: string, row = 'long'): Promise<number> {
  const list = vi.spyOn(gateway.store, 'list').mockClear();
  expect((await get(url)).status).toBe(200);
  return list.mock.calls.filter(([request]) => request.row === row).length;
}

describe('one favorite', () => {
  it('is returned with its film on request, and by HEAD', async () => {
    expect((await get(`${LIST}/z`)).body).toEqual((await get(LIST)).body.items[1]);
    expect((await get(`${LIST}/z?include=film`)).body).toMatchObject({ filmId: 'z', film: { title: 'Zulu' }, degraded: false });
    for (const [film, status] of Object.entries({ z: 200, none: 404 }))
      expect(await gateway.ask('HEAD', `${LIST}/${film}`)).toMatchObject({ status, text: '' });
  });

  it('is a 404 with the session and the achieved level if it is not in the list', async () => {
    expect(await get(`${LIST}/none`, { consistency: 'all', 'if-none-match': '*' })).toMatchObject({
      status: 404,
      body: { code: 'ITEM_NOT_FOUND' },
      headers: {
        'session-token': expect.any(String),
        'consistency-achieved': expect.stringMatching(/^all/),
        'cache-control': 'no-store',
      },
    });
  });
});

describe.each(Object.keys(BODIES))('the list %s', (list) => {
  const url = `/v1/users/ann/${list}`;

  it('returns entries by id, once each and in the requested order', async () => {
    const reply = await get(`${url}?ids=a,none,%20z,&ids=a&ids=r2&limit=1`);
    expect([idsOf(reply), reply.body.total, reply.body.nextCursor]).toEqual([['a', 'z', 'r2'], 3, null]);
  });

  it('can be read in every order, in both directions', async () => {
    const position = list === 'favorites' ? ['a', ...ADDED.slice(0, -1)] : ADDED;
    for (const [sort, ids] of Object.entries({ position, added: ADDED, ...(list !== 'seen' && { title: BY_TITLE }) })) {
      expect([sort, await walk(`${url}?sort=${sort}`)]).toEqual([sort, ids]);
      expect([sort, await walk(`${url}?sort=${sort}&order=desc`)]).toEqual([sort, ids.toReversed()]);
    }
  });
});

describe('titles that begin with punctuation', () => {
  const titles = { rec: '[REC]', amigos: '¡Three Amigos!', dollar: '$', heat: 'Heat', seven: '’71', up: 'Up', sicko: 'Sicko' };
  let own: TestGateway;
  beforeAll(async () => {
    own = await testGateway();
    for (const write of catalogWrites(Object.entries(titles).map(([id, title]) => aFilm(id, { title }))))
      own.store.write(write, context).subscribe();
    own.app.get(CatalogReader).following$.subscribe();
    for (const id of Object.keys(titles)) await own.ask('PUT', `${LIST}/${id}`);
  });
  afterAll(() => own.close());

  async function idsAfter(cursor: string | null): Promise<string[]> {
    const page = await get(`${LIST}?sort=title&limit=1${cursor === null ? '' : `&cursor=${cursor}`}`, {}, own);
    return [...idsOf(page), ...(page.body.nextCursor === null ? [] : await idsAfter(page.body.nextCursor))];
  }

  it('are sorted by their first letter or digit', async () =>
    expect(await idsAfter(null)).toEqual(['dollar', 'seven', 'heat', 'rec', 'sicko', 'amigos', 'up']));

  it('keep their former places for a cursor of an earlier release, so that no film is skipped', async () => {
    const key = { value: titles.amigos, position: '', item: 'amigos' };
    const order = { sort: 'title', order: 'asc' } as const;
    const cursor = sealCursor(key, { table: 'favorites', row: 'ann' }, ANONYMOUS, own.app.get(SECRETS), order);
    expect(await idsAfter(cursor)).toEqual(['seven', 'rec', 'dollar', 'heat', 'sicko', 'up']);
  });
});

it('combines sorting with filters and film details', async () => {
  expect(await walk(`${LIST}?device=tv&sort=title&include=film`)).toEqual(['e1', 'r2', 'r10', 'z']);
  expect(await walk(`${LIST}?device=tv&order=desc`)).toEqual(['e1', 'r2', 'r10', 'z']);
  expect(await walk(`${LIST}?device=phone`)).toEqual(['a', 'unknown-2', 'e2', 'unknown-1']);
  expect((await get(`${LIST}?ids=z&include=film`)).body).toMatchObject({ items: [{ film: { title: 'Zulu' } }], total: 1 });
  expect((await get(`${LIST}?device=radio`)).body).toEqual({ items: [], nextCursor: null, total: 0 });
});

it('rejects invalid queries, and a cursor of another order', async () => {
  const ids = (count: number): string => `ids=${Array.from({ length: count }, (_, at) => `f${at}`).join()}`;
  expect((await get(`${LONG}?${ids(200)}`)).body.total).toBe(200);
  for (const query of [
    ids(201),
    'ids=,',
    'ids=a&sort=title',
    'ids=a&order=desc',
    'ids=a&device=tv',
    'ids=a&cursor=x',
    'sort=year',
    'order=up',
  ])
    expect([query, (await get(`${LIST}?${query}`)).body.code]).toEqual([query, 'REQUEST_INVALID']);
  const { nextCursor } = (await get(`${LIST}?sort=added&limit=1`)).body;
  for (const query of ['', 'sort=title', 'sort=added&order=desc'])
    expect((await get(`${LIST}?cursor=${nextCursor}&${query}`)).body.code).toBe('CURSOR_INVALID');
});

it('reads a page in list order with one call, and any other page with one call for each 500 films', async () => {
  const { nextCursor } = (await get(`${LONG}?order=desc`)).body;
  for (const query of ['', 'order=desc', `order=desc&cursor=${nextCursor}`]) expect(await readsFor(`${LONG}?${query}`)).toBe(1);
  for (const query of ['sort=added', 'sort=title', 'device=tv']) expect(await readsFor(`${LONG}?${query}`)).toBe(3);
  expect(await readsFor(`${LIST}?sort=title&device=tv`, 'ann')).toBe(1);
});

it("counts the scan of a long list toward the user's rate limit", async () => {
  const provider = await IdentityProvider.withKey(gateway.clock);
  const { authenticator } = await provider.lock();
  const limited = await testGateway({
    store: gateway.store,
    clock: gateway.clock,
    authenticator,
    settings: new LiveSettings({ ...DEFAULT_SETTINGS, userLimit: 4 }),
  });
  onTestFinished(() => limited.close());
  const headers = { authorization: `Bearer ${await provider.tokenFor('long')}` };
  const servedOf = async (url: string): Promise<number> => {
    gateway.clock.advance(10_000);
    let served = 0;
    while ((await limited.ask('GET', url, { headers })).status === 200) served++;
    return served;
  };
  const plain = await servedOf(LONG);
  expect(await servedOf(`${LONG}?sort=added`)).toBe(Math.ceil(plain / 2));
});

it('keeps the order of films that were added in the same millisecond', async () => {
  expect(idsOf(await get(`${LONG}?sort=added&order=desc&limit=2`))).toEqual(['f1199', 'f1198']);
});

it('reports a page as linearizable only if it was one read', async () => {
  const outcomeOf = async (url: string, consistency: string): Promise<string> => {
    const { body, headers } = await get(url, { consistency });
    return body.code ?? `${headers['consistency-achieved']!.replace(/;.*(fallback=\w+).*/, ' $1')} ${body.total}`;
  };
  expect(await outcomeOf(`${LIST}?sort=title`, 'linearizable')).toBe('linearizable fallback=no 8');
  expect(await outcomeOf(`${LONG}?order=desc`, 'linearizable')).toBe('linearizable fallback=no 1200');
  expect(await outcomeOf(`${LONG}?device=tv`, 'linearizable')).toBe('linearizable fallback=no null');
  expect(await outcomeOf(`${LONG}?sort=title`, 'linearizable')).toBe('LEVEL_NOT_ALLOWED');
  expect(await outcomeOf(`${LONG}?sort=title`, 'linearizable, quorum')).toBe('quorum fallback=yes 1200');
  // Only the first of the three reads falls back.
  gateway.store.failNext(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few'));
  expect(await outcomeOf(`${LONG}?sort=added`, 'quorum, one')).toBe('one fallback=yes 1200');
});

it('fails to sort by title unless the catalog has been read within the last minute', async () => {
  const starting = await testGateway({ store: gateway.store, clock: gateway.clock });
  onTestFinished(() => starting.close());
  expect((await get(`${LIST}?sort=title`, {}, starting)).body.code).toBe('DEADLINE_EXCEEDED');
  const reader = starting.app.get(CatalogReader);
  const following = reader.following$.subscribe();
  onTestFinished(() => following.unsubscribe());
  expect(idsOf(await get(`${LIST}?sort=title`, {}, starting))).toEqual(BY_TITLE);
  vi.spyOn(reader.source, 'refresh').mockReturnValue(throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few')));
  gateway.clock.advance(61_000);
  expect((await get(`${LIST}?sort=title`, {}, starting)).body.code).toBe('SERVICE_UNREACHABLE');
  expect((await get(`${LIST}?sort=added`, {}, starting)).status).toBe(200);
  expect((await get('/v1/genres', {}, starting)).headers['cache-control']).toBe('no-store');
});

it('pages backwards on a store that ignores `fromEnd`', async () => {
  const ignored = { before: undefined, fromEnd: undefined };
  const list = gateway.store.list.bind(gateway.store);
  vi.spyOn(gateway.store, 'list').mockImplementation((request, call) => list({ ...request, ...ignored }, call));
  expect(await walk('/v1/users/ann/bookmarks?order=desc')).toEqual(ADDED.toReversed());
});

it('yields to other requests while it sorts a list that arrived in one reply', async () => {
  const { favorites } = gateway.services;
  const items = Array.from({ length: 10_000 }, (_, at) => ({
    film: `f${at}`,
    addedAt: '',
    addedFrom: { zone: null, device: null },
  }));
  const page: typeof favorites.page = (request, call) =>
    favorites.page(request, call).pipe(map((reply) => ({ ...reply, items })));
  const other = await testGateway({ clock: gateway.clock, services: { ...gateway.services, favorites: { ...favorites, page } } });
  onTestFinished(() => other.close());
  const after = vi.spyOn(other.clock, 'after');
  expect((await get(`${LIST}?sort=added&order=desc&limit=1`, {}, other)).body).toMatchObject({
    items: [{ filmId: 'f9999' }],
    total: 10_000,
  });
  expect(after.mock.calls.filter(([delayMs]) => delayMs === 0)).toHaveLength(20);
});

it('serves what it can from a service that knows only forward pages', async () => {
  const { favorites } = gateway.services;
  const page: typeof favorites.page = ({ user, limit, after, device }, call) =>
    favorites
      .page({ user, limit, after, device }, call)
      .pipe(map((reply) => (user === 'endless' ? { ...reply, next: { position: 'a', item: 'a' } } : reply)));
  const other = await testGateway({ clock: gateway.clock, services: { ...gateway.services, favorites: { ...favorites, page } } });
  onTestFinished(() => other.close());
  expect((await get(`${LIST}?limit=1`, {}, other)).body).toMatchObject({ items: [{ filmId: 'a' }], total: null });
  expect((await get(`${LIST}?limit=1&device=tv`, {}, other)).body).toMatchObject({ items: [{ filmId: 'z' }], total: null });
  expect(await walk(`${LIST}?sort=added&order=desc`, other)).toEqual(ADDED.toReversed());
  expect((await get(`${LIST}?order=desc`, {}, other)).body.detail).toMatch(/does not support descending order/);
  expect((await get('/v1/users/endless/favorites?sort=added', {}, other)).body.detail).toMatch(/too long/);
});
