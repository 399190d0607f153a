import { isObservable, of } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { aFilm } from '../testing/catalog-writes.js';
import { FakeServices } from '../testing/fake-services.js';
import { type GenreLookup, genreLookup } from './genre-lookup.js';

let fakes: FakeServices;
let genres: GenreLookup;
beforeEach(() => {
  fakes = new FakeServices();
  genres = genreLookup(fakes.services.films, fakes.clock);
});

const ask = (film: string, timeMs = 2_000) => {
  const genre = genres.genreOf(film, fakes.context(timeMs));
  return fakes.outcome(isObservable(genre) ? genre : of(genre));
};
const asked = () => fakes.calls('films').made;

describe('the genre of a film', () => {
  it("is the catalog's, as a slug, looked up once at one replica", () => {
    fakes.catalog(aFilm('emma-1996', { genre: 'Romantic Comedy' }));
    for (let time = 0; time < 3; time++) expect(ask('emma-1996').value).toBe('romantic-comedy');
    expect(fakes.calls('films').requests).toEqual([{ films: ['emma-1996'], level: 'ONE' }]);
  });

  it('is null for a film missing from the catalog, and looked up again after a minute', () => {
    expect(ask('new-2026').value).toBeNull();
    fakes.catalog(aFilm('new-2026'));
    expect(ask('new-2026').value).toBeNull();
    expect(asked()).toBe(1);
    fakes.clock.advance(60_000);
    expect(ask('new-2026').value).toBe('drama');
  });

  it('is null if the catalog does not answer within 200 ms or half of the time left; the next add tries again', () => {
    fakes.catalog(aFilm('heat-1995', { genre: 'Action' })).failing('films');
    expect(ask('heat-1995').value).toBeNull();
    fakes.hanging('films');
    expect(ask('heat-1995')).toEqual({ value: null, tookMs: 200 });
    expect(ask('heat-1995', 150)).toEqual({ value: null, tookMs: 75 });
    fakes.healed();
    expect(ask('heat-1995').value).toBe('action');
  });
});

describe('the genres of the whole catalog', () => {
  /** Whether it has completed. */
  const learning = () => {
    const state = { isOver: false };
    genres.learning$.subscribe({ complete: () => (state.isOver = true) });
    return state;
  };

  it('are loaded at start, so that films get their genre while the catalog is slow', () => {
    fakes.catalog(...Array.from({ length: 600 }, (_, at) => aFilm(`film-${at}`)), aFilm('heat-1995', { genre: 'Action' }));
    learning();
    fakes.hanging('films');
    expect(ask('heat-1995')).toEqual({ value: 'action', tookMs: 0 });
    expect(fakes.calls('films.page').requests).toMatchObject([
      { limit: 500, level: 'ONE' },
      { limit: 500, level: 'ONE' },
    ]);
  });

  it('are loaded again after a failure and while the catalog is empty or growing', () => {
    fakes.failing('films');
    const state = learning();
    fakes.clock.advance(10_000);
    fakes.healed();
    fakes.clock.advance(10_000);
    for (const film of ['heat-1995', 'ran-1985']) {
      fakes.catalog(aFilm(film));
      fakes.clock.advance(10_000);
    }
    expect([asked(), state.isOver]).toEqual([5, false]);
    fakes.clock.advance(10_000);
    expect([asked(), state.isOver, fakes.clock.pending]).toEqual([6, true, 0]);
    expect(ask('ran-1985').value).toBe('drama');
    expect(asked()).toBe(6);
  });
});
