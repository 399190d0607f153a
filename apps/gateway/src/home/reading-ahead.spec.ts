/** The home page over the built-in lists, which it reads ahead. home.spec.ts covers replaced services, which get only lookups. */
import { afterEach, expect, it, vi } from 'vitest';
import { forkJoin, NEVER, of, throwError } from 'rxjs';
import { type AccessPolicy, TriptychError } from '@app/contracts';
import { serviceDeclarations, type Services } from '@app/films/services';
import { aFilm, FakeServices } from '@app/films/testing';
import { DEFAULT_SETTINGS } from '@app/settings';
import { FavoritesService, RowsService } from '../services/built-in-services.js';
import { ServiceLayer } from '../services/service-layer.js';
import { requestContext, serviceLayerOver, type TestCall } from '../testing/request-services.js';
import { StoreConnection } from '@app/nest/store/store-connection';
import { homeOver } from '../testing/home-over.js';
import { testGateway, type TestGateway, type TestGatewayOptions } from '../testing/test-gateway.js';
import { CIRCUITS, HomeController } from './home.controller.js';

const FILMS = Array.from({ length: 300 }, (_, at) => aFilm(`film-${at}`, { genre: `Genre ${at % 6}` }));
const LISTS = ['favorites', 'bookmarks', 'ratings'];
const PART_OF = { favorites: 'isFavorite', bookmarks: 'bookmark', ratings: 'rating' } as const;

let gateway: TestGateway;
afterEach(() => gateway.close());

async function setUp(length: number, optionsOf: (services: Services) => TestGatewayOptions = () => ({})) {
  const fakes = new FakeServices().catalog(...FILMS);
  const { clock, store } = fakes;
  for (const { id } of FILMS.slice(0, length))
    fakes.favorite('ada', id).bookmark('ada', id, 60).rate('ada', id, 3).clock.advance(1);
  gateway = await testGateway({ clock, store, replacements: {}, circuitMachine: 'own', ...optionsOf(fakes.services) });
  const layer = gateway.app.get(ServiceLayer);
  layer.catalog.following$.subscribe();
  clock.advance(10);
  const list = store.list.bind(store);
  const spies = { list: vi.spyOn(store, 'list'), get: vi.spyOn(store, 'get') };
  const page$ = (call: TestCall = {}, home = gateway.app.get(HomeController)) =>
    home.getHome(requestContext(clock, call), { userId: 'ada' }, { rows: 12, columns: 50 });
  return {
    fakes,
    layer,
    page$,
    ask: (call?: TestCall, home?: HomeController) => fakes.outcome(page$(call, home)),
    tablesOf: (read: 'list' | 'get') =>
      spies[read].mock.calls.map(([{ table }]) => table).filter((table) => LISTS.includes(table)),
    breakReads: (isBroken: (request: Parameters<typeof list>[0]) => boolean, reply$ = NEVER) =>
      spies.list.mockImplementation((request, context) => (isBroken(request) ? reply$ : list(request, context))),
  };
}

it('reads each short list once, all in one round', async () => {
  const { fakes, ask, tablesOf } = await setUp(20);
  fakes.store.delayMs = 10;
  const { value, tookMs } = ask();
  expect([tookMs, tablesOf('list'), tablesOf('get'), value!.degraded]).toEqual([10, LISTS, [], []]);
});

it.each([0, 1, 50, 51, 101, 200, 201, 300])('shows the same page as lookups do, with lists of %i films', async (length) => {
  const { ask, fakes } = await setUp(length);
  const page = ask().value!;
  expect(page).toEqual(ask({}, homeOver(serviceLayerOver(fakes))).value);
  const marked = page.rows.flatMap(({ cells }) => cells).filter((cell) => cell.isFavorite && cell.bookmark && cell.rating);
  expect(new Set(marked.map(({ filmId }) => filmId)).size).toBe(length);
  expect(page.rows[1]!.id).toBe(length === 0 ? 'genre.genre-0' : `because.film-${length - 1}`);
});

it.each(['bookmarks', 'ratings', 'favorites'] as const)('does without hanging %s, whose circuit then opens', async (list) => {
  const { ask, breakReads } = await setUp(60);
  breakReads(({ table }) => table === list);
  const pages = Array.from({ length: 7 }, () => ask());
  for (const { value, tookMs } of pages) {
    expect(tookMs).toBeLessThanOrEqual(240);
    expect(value!.degraded.map(({ part }) => part)).toEqual([...(list === 'favorites' ? ['rows'] : []), PART_OF[list]]);
  }
  expect(Array.from({ length: 4 }, () => ask().value!.degraded.at(-1)!.cause)).toContain('CIRCUIT_OPEN');
});

it('keeps the rows that depend on favorites while the circuit of favorites is held open', async () => {
  const current = { ...DEFAULT_SETTINGS, services: { favorites: { isForcedOpen: true } } };
  const { ask } = await setUp(3, () => ({ settings: { current, version: 1 } }));
  expect(ask().value!.degraded).toMatchObject([{ part: 'isFavorite', cause: 'CIRCUIT_OPEN' }]);
});

it('keeps those rows if the request waits for a zone that does not respond', async () => {
  const { fakes, breakReads } = await setUp(3);
  breakReads(({ level }) => level === 'ALL');
  const context = requestContext(fakes.clock, { level: 'ALL' });
  const reading = gateway.app.get(FavoritesService).page({ user: 'ada', limit: 200 }, context).subscribe();
  expect(fakes.outcome(gateway.app.get(RowsService).rows({ user: 'ada', limit: 2 }, context)).value!.missing).toEqual([]);
  reading.unsubscribe();
});

it('makes one call per service, and shows the same films while the rows service is down', async () => {
  const { ask, layer } = await setUp(3);
  const { rows } = ask().value!;
  expect(layer.registry.statistics().circuits.map(({ totals }) => totals.success)).toEqual([0, 1, 1, 1, 1]);
  const { faults } = layer.registry;
  faults.add({ service: 'rows', share: 1, fail: true, requests: 'all' });
  const page = ask().value!;
  expect(page.rows).toEqual(rows.map((row) => ({ ...row, degraded: true })));
  expect(page.degraded.every(({ earlier }) => earlier)).toBe(true);
});

it('asks a replaced rows service for the films of rows that have built-in ids', async () => {
  const { ask } = await setUp(0, ({ rows }) => ({ replacements: { rows: { ...rows, films: () => of({ films: ['film-7'] }) } } }));
  expect(ask().value!.rows[0]).toMatchObject({ id: 'top-rated', cells: [{ filmId: 'film-7' }] });
});

it('fails for a client error', async () => {
  const { ask, breakReads } = await setUp(3);
  breakReads(
    ({ table }) => table === 'ratings',
    throwError(() => new TriptychError('LEVEL_NOT_ALLOWED', 'not this level')),
  );
  expect(ask().error?.code).toBe('LEVEL_NOT_ALLOWED');
});

it('cancels its reads if the device hangs up', async () => {
  const { page$, layer, breakReads } = await setUp(3);
  breakReads(() => true);
  const inFlight = () => layer.registry.statistics().circuits.map((circuit) => circuit.inFlight);
  const page = page$().subscribe();
  expect(inFlight()).toEqual([0, 1, 1, 1, 1]);
  page.unsubscribe();
  expect(inFlight()).toEqual([0, 0, 0, 0, 0]);
});

it('only looks films up in a replaced service, and in Cassandra', async () => {
  const { ask, tablesOf } = await setUp(3, ({ ratings }) => ({ replacements: { ratings } }));
  ask();
  expect([tablesOf('list'), new Set(tablesOf('get'))]).toEqual([['favorites', 'bookmarks'], new Set(['ratings'])]);
  Object.assign(gateway.app.get(StoreConnection), { usesCassandra: true });
  ask();
  expect(new Set(tablesOf('get'))).toEqual(new Set(LISTS));
});

it('shows no earlier rows if the access policy fails', async () => {
  const mayAccess = vi.fn<AccessPolicy['mayAccess']>(() => true);
  const { ask } = await setUp(3, () => ({ accessPolicy: { mayAccess } }));
  expect(ask().value!.degraded).toEqual([]);
  const failure = new Error('the policy is broken');
  mayAccess.mockImplementation((_principal, _action, table) => {
    if (table === 'favorites') throw failure;
    return true;
  });
  expect(ask().error).toBe(failure);
});

it('keeps the rows that depend on favorites while a drill delays the favorites service', async () => {
  const { ask, layer } = await setUp(3);
  const { faults } = layer.registry;
  faults.add({ service: 'favorites', share: 1, delayMs: 80, fail: false, requests: 'all' });
  expect(ask().value!.degraded).toEqual([]);
});

it('waits for a slow zone only once, even for long lists', async () => {
  const { ask, fakes } = await setUp(300);
  fakes.store.delayMs = 150;
  expect(ask({ level: 'ALL' }).value!.degraded.map(({ part }) => part)).toEqual(['rows']);
});

it('does not wait for the lists if the page has no films', async () => {
  const { ask, layer, breakReads } = await setUp(3, ({ rows }) => ({
    replacements: { rows: { ...rows, rows: () => of({ rows: [], missing: [] }) } },
  }));
  breakReads(() => true);
  expect(ask().tookMs).toBe(0);
  expect(layer.registry.statistics().circuits.map(({ inFlight }) => inFlight)).toEqual([0, 0, 0, 0, 0]);
});

it("keeps the request's session and headers from a replaced rows service", async () => {
  const listRows = vi.fn<Services['rows']['rows']>(() => of({ rows: [], missing: [] }));
  const { ask } = await setUp(0, ({ rows }) => ({ replacements: { rows: { ...rows, rows: listRows } } }));
  ask();
  expect(Object.keys(listRows.mock.lastCall![1])).toEqual(['deadlineMs', 'traceId', 'priority', 'principal']);
});

it("shares a team's own read of the favorites with the rows service, but only for the same user and until a write", async () => {
  const { fakes, tablesOf } = await setUp(3);
  const favorites = gateway.app.get(FavoritesService);
  const context = requestContext(fakes.clock, {});
  const rows$ = (user: string) => gateway.app.get(RowsService).rows({ user, limit: 2 }, context);
  fakes.outcome(forkJoin([favorites.page({ user: 'ada', limit: 200 }, context), rows$('ada')]));
  expect(tablesOf('list')).toEqual(['favorites']);
  expect(fakes.outcome(rows$('bob')).value!.rows[1]!.id).toBe('genre.genre-0');
  fakes.outcome(favorites.add({ user: 'ada', film: 'film-9' }, context));
  expect(fakes.outcome(rows$('ada')).value!.rows[1]!.id).toBe('because.film-9');
});

it("gives the gateway the controller's circuits, which teams also get in their tests", async () => {
  for (const [name, { policy }] of Object.entries(serviceDeclarations)) expect(CIRCUITS).toHaveProperty(name, policy);
  const { ratings } = CIRCUITS;
  Object.assign(CIRCUITS, { ratings: { ...ratings, timeoutMs: 110, retry: false } });
  const { ask, breakReads } = await setUp(3).finally(() => Object.assign(CIRCUITS, { ratings }));
  breakReads(({ table }) => table === 'ratings');
  expect(ask().tookMs).toBe(110);
});

it('shows rows of the requested length, and follows changes of the catalog', async () => {
  const { fakes } = await setUp(0);
  const topRated = (columns: number) => {
    const page$ = gateway.app
      .get(HomeController)
      .getHome(requestContext(fakes.clock, {}), { userId: 'ada' }, { rows: 1, columns });
    return fakes.outcome(page$).value!.rows[0]!.cells.map(({ filmId }) => filmId);
  };
  const [first] = topRated(1);
  expect(topRated(2)).toEqual([first, expect.any(String)]);
  fakes.catalog(aFilm('best', { imdbRating: 10 })).clock.advance(5_000);
  expect(topRated(2)).toEqual(['best', first]);
});
