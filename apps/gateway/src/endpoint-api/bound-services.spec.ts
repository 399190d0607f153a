import { TriptychError } from '@app/contracts';
import { SessionToken } from '@app/list-store';
import { countingSessionMemory } from '@app/list-store/testing';
import { favoritesRow } from '@app/films/services';
import { LOOKUP_MAX } from '@app/services';
import { aFilm, FakeServices } from '@app/films/testing';
import { forkJoin, type Observable, of } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { ProtectedServices } from '@app/nest/services/protected-services';
import { causeOf, orMissing } from '@app/nest/services/or-missing';
import { requestServices, serviceLayerOver, type TestCall } from '../testing/request-services.js';
import type { BoundServices } from './bound-services.js';
import { ServiceLayer } from '../services/service-layer.js';

let fakes: FakeServices;
let layer: ServiceLayer;
const stateOf = (name: string) => layer.registry.statistics().circuits.find(({ circuit }) => circuit === name)!.state;
beforeEach(() => {
  fakes = new FakeServices();
  fakes.catalog(aFilm('heat'), aFilm('alien'), aFilm('emma', { genre: 'Romantic Comedy' }));
  layer = serviceLayerOver(fakes);
});

const request = (call: TestCall = {}): BoundServices => requestServices(fakes, layer, call);
/** Subscribes to all calls at once. Returns their results in order. */
const all = <T>(...calls: Observable<T>[]) => fakes.outcome(forkJoin(calls));
const requestsOf = (target: Parameters<FakeServices['calls']>[0]) => fakes.calls(target).requests as Record<string, unknown>[];

describe('the services of a request', () => {
  it('make no call before a subscription', () => {
    const services = request();
    const ada = services.user('ada');
    for (const call of [services.film('heat'), ada.bookmark('heat'), ada.rows(3), ada.favorites(5), services.topRated(5)])
      expect(typeof call.subscribe).toBe('function');
    fakes.clock.advance(100);
    expect(['films', 'favorites', 'bookmarks', 'ratings', 'rows'].map((name) => fakes.calls(name as 'films').made)).toEqual([
      0, 0, 0, 0, 0,
    ]);
  });

  it('combine lookups into calls of at most 200 films', () => {
    const films = Array.from({ length: 450 }, (_, number) => request().film(`film-${number}`));
    expect(all(...films).error).toBeUndefined();
    expect(requestsOf('films.lookup').map(({ films: names }) => (names as string[]).length)).toEqual([
      LOOKUP_MAX,
      LOOKUP_MAX,
      50,
    ]);
    const ada = request().user('ada');
    expect(all(...Array.from({ length: 300 }, (_, number) => ada.rating(`film-${number}`))).error).toBeUndefined();
    expect(fakes.calls('ratings.lookup').made).toBe(2);
  });

  it('refuse what is no id of a film, without failing others who share the lookup', () => {
    const invalid: { error?: unknown }[] = [{}, {}];
    request()
      .film('The Matrix')
      .subscribe({ error: (error: unknown) => (invalid[0]!.error = error) });
    request()
      .films(['heat', 'The Matrix'])
      .subscribe({ error: (error: unknown) => (invalid[1]!.error = error) });
    expect(all(request().film('heat')).error).toBeUndefined();
    expect(invalid).toEqual([
      { error: expect.objectContaining({ code: 'REQUEST_INVALID' }) },
      { error: expect.objectContaining({ code: 'REQUEST_INVALID' }) },
    ]);
    expect(requestsOf('films.lookup').map(({ films }) => films)).toEqual([['heat']]);
  });

  it('make equal calls once per request', () => {
    const services = request();
    const ask = (of: BoundServices) =>
      all<unknown>(
        of.film('heat'),
        of.film('heat'),
        of.user('ada').isFavorite('heat'),
        of.user('ada').isFavorite('heat'),
        of.user('ada').favorites(5),
      );
    ask(services);
    ask(services);
    expect([fakes.calls('films.lookup').made, fakes.calls('favorites.lookup').made, fakes.calls('favorites.page').made]).toEqual([
      1, 1, 1,
    ]);
    ask(request());
    expect([fakes.calls('films.lookup').made, fakes.calls('favorites.lookup').made, fakes.calls('favorites.page').made]).toEqual([
      2, 2, 2,
    ]);
  });

  it('share catalog calls at ONE between requests, but not calls for user data', () => {
    fakes.favorite('ada', 'heat');
    const [first, second] = [request({ level: 'QUORUM' }), request({ level: 'ONE' })];
    const answers = all<{ value: unknown }>(
      first.film('heat'),
      second.film('alien'),
      first.user('ada').isFavorite('heat'),
      first.user('bob').isFavorite('heat'),
      second.user('ada').isFavorite('heat'),
    );
    expect(answers.value?.slice(2).map(({ value }) => value)).toEqual([true, false, true]);
    expect(requestsOf('films.lookup')).toEqual([{ films: ['heat', 'alien'], level: 'ONE' }]);
    expect(requestsOf('favorites.lookup')).toEqual([
      { user: 'ada', films: ['heat'], level: 'QUORUM' },
      { user: 'bob', films: ['heat'], level: 'QUORUM' },
      { user: 'ada', films: ['heat'], level: 'ONE' },
    ]);
  });

  it('send what the session has seen of a row, and record what the answer shows', () => {
    const ada = favoritesRow('ada');
    const first = request();
    expect(all(first.user('ada').isFavorite('heat')).error).toBeUndefined();
    const seen = first.session.seenOf(ada);
    expect(seen).toBeDefined();
    const second = request({ session: SessionToken.begin(countingSessionMemory).after(ada, seen!) });
    all<unknown>(
      second.user('ada').isFavorite('heat'),
      second.user('bob').isFavorite('heat'),
      second.user('ada').bookmark('heat'),
    );
    expect(requestsOf('favorites.lookup').map((asked) => asked['seen'])).toEqual([undefined, seen, undefined]);
    expect(requestsOf('bookmarks.lookup').map((asked) => asked['seen'])).toEqual([undefined]);
    // A later call in the same request carries the `seen` from the first reply.
    all(first.user('ada').isFavorite('alien'));
    expect(requestsOf('favorites.lookup').at(-1)!['seen']).toEqual(seen);
  });

  it('check access to each row once, before any call', () => {
    const asked: string[] = [];
    layer = serviceLayerOver(fakes, {
      mayAccess: (_principal, action, table, row) => (asked.push(`${action} ${table}/${row}`), table !== 'ratings'),
    });
    const services = request();
    const ada = services.user('ada');
    all<unknown>(
      services.film('heat'),
      services.film('alien'),
      ada.isFavorite('heat'),
      ada.bookmark('heat'),
      ada.rows(1),
      ada.favorites(1),
    );
    expect(asked).toEqual(['read catalog/films', 'read favorites/ada', 'read bookmarks/ada']);
    expect(all(ada.rating('heat')).error?.code).toBe('ACCESS_DENIED');
    expect(fakes.calls('ratings').made).toBe(0);
  });

  it('tell the rows service in which experiments the user takes part, if any', () => {
    const ask = (experiments: Record<string, number>) => {
      const ada = request({ experiments }).user('ada');
      all<unknown>(ada.rows(2), ada.rowFilms('top-rated', 2));
      return fakes
        .calls('rows')
        .requests.slice(-2)
        .map((asked) => (asked as { experiments?: unknown }).experiments);
    };
    expect(ask({ one: 1, none: 0, other: 1 })).toEqual([
      ['one', 'other'],
      ['one', 'other'],
    ]);
    expect(ask({ none: 0 })).toEqual([undefined, undefined]);
  });

  it('read long lists page by page, to the end or the limit', () => {
    for (let number = 0; number < 1_200; number++) fakes.bookmark('ada', `film-${number}`, number);
    const read = (limit: number) =>
      all(request().user('ada').bookmarks(limit)).value?.[0]?.value.map(({ secondsWatched }) => secondsWatched);
    expect(read(10_000)).toEqual(Array.from({ length: 1_200 }, (_, number) => number));
    expect(requestsOf('bookmarks.page').map(({ limit }) => limit)).toEqual([500, 500, 500]);
    expect(read(700)).toHaveLength(700);
    expect(
      requestsOf('bookmarks.page')
        .map(({ limit }) => limit)
        .slice(3),
    ).toEqual([500, 200]);
  });

  it('read the first page of a list as linearizable, and the next ones at least as new', () => {
    for (let number = 0; number < 1_200; number++) fakes.bookmark('ada', `film-${number}`, number);
    const levelsSentAt = (levels: TestCall): unknown[] => {
      expect(all(request(levels).user('ada').bookmarks(1_200)).value?.[0]?.value).toHaveLength(1_200);
      return requestsOf('bookmarks.page')
        .slice(-3)
        .map(({ level, fallback, seen }) => [level, fallback, seen !== undefined]);
    };
    expect(levelsSentAt({ level: 'LINEARIZABLE', fallback: 'ONE' })).toEqual([
      ['LINEARIZABLE', 'ONE', false],
      ['QUORUM', 'ONE', true],
      ['QUORUM', 'ONE', true],
    ]);
    expect(levelsSentAt({ level: 'ALL', fallback: 'LINEARIZABLE' })).toEqual([
      ['ALL', 'LINEARIZABLE', false],
      ['ALL', 'QUORUM', true],
      ['ALL', 'QUORUM', true],
    ]);
  });
});

describe('a share of the deadline', () => {
  it('is counted from the start of the request, so fast calls leave more time for later ones', () => {
    fakes.hanging('films').hanging('bookmarks');
    const services = request();
    fakes.clock.advance(40);
    const half = services.by(0.5);
    expect(half.context.deadlineMs - services.context.deadlineMs).toBe(-150);
    expect(fakes.outcome(half.user('ada').bookmark('heat'))).toMatchObject({ error: { code: 'DEADLINE_EXCEEDED' }, tookMs: 110 });
    expect(fakes.outcome(services.user('ada').bookmark('alien')).tookMs).toBeLessThanOrEqual(150);
  });

  it('applies to each caller of a shared call separately', () => {
    fakes.slow('films', 50);
    const services = request();
    services.by(0.9).film('heat').subscribe();
    expect(fakes.outcome(services.by(0.1).film('heat'))).toMatchObject({ error: { code: 'DEADLINE_EXCEEDED' }, tookMs: 30 });
    services
      .by(0.2)
      .film('alien')
      .subscribe({ error: () => {} });
    expect(fakes.outcome(services.film('alien')).value).toMatchObject({ degraded: false });
  });

  it('uses the cache and session of the request', () => {
    const services = request();
    all(services.by(0.2).film('heat'));
    all(services.by(0.9).film('heat'));
    expect(fakes.calls('films.lookup').made).toBe(1);
  });
});

describe('a device with a deadline too short for an answer', () => {
  it.each<['rows' | 'films' | 'bookmarks', (services: BoundServices) => Observable<unknown>]>([
    ['rows', (services) => services.user('ada').rows(3)],
    ['films', (services) => services.topRated(3)],
    ['bookmarks', (services) => services.user('ada').bookmarks(3)],
  ])('does not open the circuit for others: %s', (name, ask) => {
    fakes.slow(name, 10);
    for (let time = 0; time < 20; time++) expect(fakes.outcome(ask(request({ timeoutMs: 8 }))).error).toBeDefined();
    expect(fakes.outcome(ask(request())).error).toBeUndefined();
  });

  it('opens the circuit if no caller gets an answer', () => {
    fakes.hanging('rows');
    for (let time = 0; time < 20; time++) fakes.outcome(request().by(0.25).user('ada').rows(3));
    expect(stateOf('rows')).toBe('open');
  });
});

describe('a request that needs every zone', () => {
  it.each<TestCall>([{ level: 'ALL' }, { level: 'LINEARIZABLE' }, { level: 'ONE', fallback: 'ALL' }])(
    'waits for the slowest, and opens no circuit for everybody else: %o',
    (levels) => {
      fakes.slow('bookmarks', 150);
      for (let time = 0; time < 25; time++) {
        const ada = request(levels).user('ada');
        expect(all<unknown>(ada.bookmark('heat'), ada.bookmarks(3)).error).toBeUndefined();
      }
      expect(stateOf('bookmarks')).toBe('closed');
    },
  );
});

describe('an earlier answer', () => {
  it('is used for films, film lists and rows, and marked as degraded', () => {
    const ask = () => {
      const services = request();
      const { value } = all<{ value: unknown; degraded: boolean }>(
        services.film('heat'),
        services.topRated(2),
        services.filmsOfGenre('romantic comedy', 3),
        services.user('ada').rows(2),
        services.user('ada').rowFilms('top-rated', 2),
      );
      return value!;
    };
    const before = ask();
    expect(before.every(({ degraded }) => !degraded)).toBe(true);
    fakes.clock.advance(60_000);
    fakes.failing('films').failing('rows');
    const after = ask();
    expect(after.map(({ value }) => value)).toEqual(before.map(({ value }) => value));
    expect(after.every(({ degraded }) => degraded)).toBe(true);
  });

  it('is never that of another user', () => {
    all(request().user('ada').rows(2));
    fakes.failing('rows');
    expect(all(request().user('bob').rows(2)).error?.code).toBe('STORE_QUORUM_UNAVAILABLE');
    expect(all(request().user('ada').rows(2)).value?.[0]).toMatchObject({ degraded: true });
  });

  it('is the last complete one; partial rows are kept only if there are no others', () => {
    const rows = () => all(request().user('ada').rows(5)).value![0]!;
    const withoutFavorites = () => {
      fakes.healed().store.failNext(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few'));
      return rows();
    };
    const earlier = () => {
      fakes.failing('rows');
      return rows();
    };
    expect(withoutFavorites()).toMatchObject({ value: { missing: ['because'] }, degraded: false });
    expect(earlier()).toMatchObject({ value: { missing: ['because'] }, degraded: true });
    fakes.healed();
    const { value: whole } = rows();
    expect(whole.missing).toEqual([]);
    expect(withoutFavorites().value.missing).toEqual(['because']);
    expect(earlier()).toMatchObject({ value: whole, degraded: true });
  });

  it('is not used after an hour, nor for client errors', () => {
    all(request().film('heat'));
    fakes.failing('films', { error: new TriptychError('REQUEST_INVALID', 'no') });
    expect(all(request().film('heat')).error?.code).toBe('REQUEST_INVALID');
    fakes.failing('films');
    fakes.clock.advance(3_600_001);
    expect(all(request().film('heat')).error?.code).toBe('STORE_QUORUM_UNAVAILABLE');
  });
});

describe('catalog data from the last minute', () => {
  it('is reused, except for films that were missing', () => {
    const ask = () =>
      all<unknown>(
        request().films(['heat', 'unheard-of', 'alien']),
        request().topRated(2),
        request().filmsOfGenre('Romantic Comedy'),
        request().filmsOfGenre('Opera'),
      ).value;
    const calls = () => ({
      looked: requestsOf('films.lookup').map(({ films }) => String(films)),
      listed: [...requestsOf('films.topRated'), ...requestsOf('films.page')].map(({ genre = 'top-rated' }) => genre),
    });
    const first = ask();
    const once = { looked: ['heat,unheard-of,alien'], listed: ['top-rated', 'Romantic Comedy', 'Opera'] };
    expect(calls()).toEqual(once);
    expect(ask()).toEqual(first);
    expect(calls()).toEqual({ looked: [...once.looked, 'unheard-of'], listed: [...once.listed, 'Opera'] });
    fakes.clock.advance(60_000);
    expect(ask()).toEqual(first);
    expect(calls().looked.at(-1)).toBe('heat,unheard-of,alien');
    expect(calls().listed).toHaveLength(7);
  });
});

describe('a bug in a service', () => {
  it('makes its data missing from the page, and is logged once with the trace id', () => {
    const logged: unknown[] = [];
    layer = serviceLayerOver(fakes, undefined, { error: (fields) => logged.push(fields) });
    const bug = new TypeError('a bug');
    fakes.failing('ratings', { error: bug });
    const ada = request().user('ada');
    const ratings = all(...['heat', 'alien'].map((film) => ada.rating(film).pipe(orMissing(null)))).value;
    expect(ratings?.map(causeOf)).toEqual(['INTERNAL', 'INTERNAL']);
    expect(logged).toEqual([{ traceId: 'test', err: bug }]);
  });

  it('makes rows missing from the page too, if it replies with something else', () => {
    const rowsOf = (reply: unknown) => {
      const services = { ...fakes.services, rows: { ...fakes.services.rows, rows: () => of(reply) as Observable<never> } };
      layer = new ServiceLayer(new ProtectedServices(layer.ports), { services });
      return all(request().user('ada').rows(2).pipe(orMissing(null))).value?.[0];
    };
    for (const reply of [null, { rows: [] }, { rows: null, missing: [] }])
      expect(rowsOf(reply)).toMatchObject({ value: null, cause: { code: 'INTERNAL' } });
    expect(rowsOf({ rows: [], missing: [] })).toEqual({ value: { rows: [], missing: [] }, degraded: false });
  });
});

describe('the load of retries', () => {
  it('is at most a tenth of all calls plus twenty, over all dependencies', () => {
    fakes
      .failing('films', { error: new TriptychError('WIRE_UNREACHABLE', 'no way there') })
      .failing('ratings', { error: new TriptychError('WIRE_UNREACHABLE', 'no way there') });
    for (let page = 0; page < 200; page++) all(request().film(`film-${page}`));
    for (let page = 0; page < 200; page++) all(request().user('ada').rating('heat'));
    const { calls, retries } = layer.registry.statistics().extraLoad;
    expect(calls).toBe(400);
    expect(retries).toBeGreaterThan(10);
    expect(retries).toBeLessThanOrEqual(20 + 40);
  });
});
