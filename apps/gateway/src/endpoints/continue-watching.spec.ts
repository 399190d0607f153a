import { BOOKMARKS, marksRow } from '@app/films/services';
import { aFilm, FakeServices, failingByCode, marbles } from '@app/films/testing';
import { map } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { requestServices, serviceLayerOver } from '../testing/request-services.js';
import { continueWatching } from './continue-watching.js';

let fakes: FakeServices;
beforeEach(() => {
  fakes = new FakeServices();
  fakes.catalog(
    aFilm('heat', { runtimeMinutes: 100 }),
    aFilm('alien', { runtimeMinutes: 100 }),
    aFilm('ran', { runtimeMinutes: null }),
  );
});

const layers = new WeakMap<FakeServices, ReturnType<typeof serviceLayerOver>>();
function ask(limit = 10) {
  const layer = layers.get(fakes) ?? serviceLayerOver(fakes);
  layers.set(fakes, layer);
  const { value, error, tookMs } = fakes.outcome(
    continueWatching.respond(requestServices(fakes, layer), { path: { userId: 'ada' }, query: { limit } }),
  );
  const answer = value && continueWatching.output!.parse(value);
  return { answer, films: answer?.items.map(({ filmId }) => filmId), error: error?.code, tookMs };
}

function watched(film: string, secondsWatched: number): void {
  fakes.clock.advance(1_000);
  fakes.bookmark('ada', film, secondsWatched);
}

describe('continue watching', () => {
  it('returns films started and not finished, latest first', () => {
    for (const [film, seconds] of [
      ['heat', 60],
      ['alien', 5_700],
      ['ran', 80_000],
      ['in-no-catalog', 5],
    ] as const)
      watched(film, seconds);
    const { answer, films } = ask();
    expect(films).toEqual(['in-no-catalog', 'ran', 'heat']);
    expect(answer?.items.map(({ film }) => film?.id ?? null)).toEqual([null, 'ran', 'heat']);
    expect(answer?.degraded).toBe(false);
    watched('heat', 90);
    expect(ask().films).toEqual(['heat', 'in-no-catalog', 'ran']);
    expect(ask(1).films).toEqual(['heat']);
  });

  it('finds unfinished films behind many finished ones with one lookup', () => {
    fakes.catalog(aFilm('jaws', { runtimeMinutes: 100 }));
    for (const [film, seconds] of [
      ['heat', 3_000],
      ['alien', 6_000],
      ['jaws', 6_000],
    ] as const)
      watched(film, seconds);
    expect(ask(1).films).toEqual(['heat']);
    expect(fakes.calls('films.lookup').made).toBe(1);
  });

  it('finds them behind more finished ones than one lookup takes', () => {
    const finished = Array.from({ length: 450 }, (_, number) => `film-${number}`);
    fakes.catalog(...finished.map((film) => aFilm(film, { runtimeMinutes: 100 })));
    for (const film of ['heat', ...finished.slice(0, 225), 'alien', ...finished.slice(225)])
      watched(film, finished.includes(film) ? 6_000 : 60);
    expect(ask()).toMatchObject({ films: ['alien', 'heat'], answer: { degraded: false } });
  });

  it('is empty for a user without bookmarks', () => {
    expect(ask().answer).toEqual({ items: [], degraded: false });
  });

  it('leaves out films that were not begun', () => {
    watched('heat', 60);
    watched('alien', 0);
    expect(ask().films).toEqual(['heat']);
  });

  it('costs one page, however many bookmarks there are', () => {
    for (let number = 0; number < 1_200; number++) fakes.bookmark('ada', `film-${number}`, 10);
    for (const film of ['film-7', 'film-1050']) watched(film, 20);
    expect([ask(3).films, ask(3).answer?.degraded]).toEqual([['film-1050', 'film-7', 'film-1199'], false]);
    expect(fakes.calls('bookmarks.page').requests.map(({ limit }: any) => limit)).toEqual([100, 100]);
  });

  /** As a release had them that left each film where it was first marked. */
  const releasedBookmark = (film: string, secondsWatched: number) => {
    fakes.clock.advance(1);
    const value = Buffer.from(`\u0001${JSON.stringify({ secondsWatched })}`);
    fakes.store
      .write({ ...marksRow(BOOKMARKS, 'ada'), item: film, operation: { kind: 'add', value } }, fakes.context())
      .subscribe();
    fakes.clock.advance(1);
  };

  it('finds the latest among bookmarks that an older release has set', () => {
    for (let number = 0; number < 300; number++) releasedBookmark(`film-${number}`, 10);
    releasedBookmark('film-7', 20);
    expect(ask(2).films).toEqual(['film-7', 'film-299']);
    watched('film-100', 20);
    expect(ask(3).films).toEqual(['film-100', 'film-7', 'film-299']);
    expect(ask(1).films).toEqual(['film-100']);
  });

  it('is degraded if there are too many of them to search, or too little time', () => {
    for (let number = 0; number < 5_100; number++) releasedBookmark(`film-${number}`, 10);
    watched('film-7', 20);
    expect(ask(2).answer).toMatchObject({ items: [{ filmId: 'film-7' }, {}], degraded: true });
    fakes.slow('bookmarks', 30);
    expect(ask(2).answer).toMatchObject({ items: [{ filmId: 'film-7' }], degraded: true });
  });

  it('works without the catalog; no film counts as finished then', () => {
    watched('alien', 5_700);
    fakes.failing('films');
    expect(ask().answer).toMatchObject({ items: [{ filmId: 'alien', film: null }], degraded: true });
    fakes.healed().hanging('films');
    const { answer, tookMs } = ask();
    expect([answer?.items.length, answer?.degraded, tookMs <= 280]).toEqual([1, true, true]);
  });

  it('fails if the bookmarks fail', () => {
    fakes.failing('bookmarks');
    expect(ask().error).toBe('STORE_QUORUM_UNAVAILABLE');
  });

  it('asks for the bookmarks, collects lookups for 2 ms, then asks for the films', () => {
    marbles(({ fakes: drawn, expectObservable }) => {
      drawn.catalog(aFilm('heat')).bookmark('ada', 'heat', 60).slow('bookmarks', 3).slow('films', 4);
      const answer$ = () => continueWatching.respond(requestServices(drawn), { path: { userId: 'ada' }, query: { limit: 10 } });
      const films$ = answer$().pipe(
        map(({ items }) => items.map(({ filmId }) => filmId).join()),
        failingByCode(),
      );
      expectObservable(films$).toBe('---------(h|)', { h: 'heat' });
      expectObservable(films$, '-----!').toBe('');
    });
  });
});
