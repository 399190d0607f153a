import { type Film, readFilms } from '../index.js';
import { catalogOf, type FilmsPage, type FilmsService, storedFilms } from '@app/films/services';
import { aFilm, loadFilms, memoryServices, type MemoryServices } from '@app/films/testing';
import { SimClock } from '@app/time';
import { map, type Subscription, throwError } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import { CATALOG_AGE_MAX_MS, CatalogReader } from './catalog-reader.js';

const FILMS = readFilms().slice(0, 1_200);
const NEW: Film = aFilm('new', { title: 'Something New' });

let clock: SimClock;
let services: MemoryServices;
let reader: CatalogReader;
let following: Subscription;
/** The limits of the pages that were requested from a hosted service. */
let limits: number[];
beforeEach(() => {
  clock = new SimClock();
  services = memoryServices(clock, FILMS);
  limits = [];
});
afterEach(() => following.unsubscribe());

function follow(films: Pick<FilmsService, 'page' | 'topRated'>): void {
  reader = new CatalogReader(catalogOf(films, clock), clock);
  following = reader.following$.subscribe();
}

/** Follows a hosted service whose pages have the given metadata. */
function followHosted(metadataOf: (page: FilmsPage) => Partial<FilmsPage>, topRated = services.films.topRated): void {
  follow({
    topRated,
    page: (request, context) => {
      limits.push(request.limit);
      return services.films.page(request, context).pipe(map((page) => ({ ...page, version: undefined, ...metadataOf(page) })));
    },
  });
}

function isIndexed(): boolean {
  let isDone = false;
  reader
    .whenRead(Infinity)
    .subscribe(() => (isDone = true))
    .unsubscribe();
  return isDone;
}

describe('the reader of the catalog', () => {
  it('indexes it in slices, between which others have their turn', () => {
    follow(services.films);
    expect([isIndexed(), reader.index.size, reader.fresh?.size]).toEqual([false, 500, 1_200]);
    clock.advance(20);
    expect([isIndexed(), reader.index.size]).toEqual([true, 1_200]);
  });

  it('rejects a genre as unknown only once it has read all films', () => {
    services.store.delayMs = 1;
    follow(storedFilms(services.store, clock));
    expect(['Documentary', 'Opera'].map((genre) => reader.genreIdOf(genre))).toEqual(['documentary', 'opera']);
    clock.advance(100);
    expect(() => reader.genreIdOf('Opera')).toThrow('genre: unknown; known: Drama, ');
  });

  it.each<[string, (page: FilmsPage) => Partial<FilmsPage>]>([
    ['`version`', ({ version }) => ({ version })],
    ['`seen`', ({ version }) => ({ seen: Buffer.from(version!) })],
  ])('asks a hosted service with %s for one film a second, and notices a change at once', (_, metadataOf) => {
    followHosted(metadataOf);
    clock.advance(10_000);
    expect(limits).toEqual([1, 400, 400, 400, ...Array.from({ length: 10 }, () => 1)]);
    loadFilms(services.store, [NEW]);
    clock.advance(1_020);
    expect(reader.index.search('something new', 5)[0]).toBe('new');
  });

  it('reads any other service again at a rate of one page a second, even if it has no ranking', () => {
    followHosted(
      () => ({}),
      () => throwError(() => new Error('not implemented')),
    );
    clock.advance(29_500);
    expect(limits.filter((limit) => limit > 1)).toHaveLength(30);
    loadFilms(services.store, [{ ...NEW, imdbRating: 10 }]);
    clock.advance(3_000);
    expect([reader.index.search('something new', 5)[0], reader.fresh!.topRated()[0]!.id]).toEqual(['new', 'new']);
  });

  it('keeps what it knows while the catalog fails, and calls it fresh for a minute', () => {
    let isDown = false;
    followHosted(({ version }) => {
      if (isDown) throw new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few');
      return { version };
    });
    isDown = true;
    clock.advance(CATALOG_AGE_MAX_MS - 1);
    expect(reader.fresh?.size).toBe(1_200);
    clock.advance(1);
    expect([reader.fresh, reader.index.size]).toEqual([null, 1_200]);
    isDown = false;
    clock.advance(1_000);
    expect(reader.fresh?.size).toBe(1_200);
  });

  it('stops when it is unsubscribed', () => {
    followHosted(({ version }) => ({ version }));
    following.unsubscribe();
    expect(clock.pending).toBe(0);
  });
});

it('indexes the catalog although the fields of some films have the wrong types', () => {
  const malformed = [...Object.keys(NEW), 'genres', 'custom'].flatMap((field) =>
    [null, 5, [[]], { toString: 1 }].map((value, at) => ({ ...NEW, id: `${field}-${at}`, [field]: value })),
  );
  followHosted(() => ({ items: [...malformed, NEW], next: null }));
  clock.advance(1_000);
  expect([following.closed, isIndexed()]).toEqual([false, true]);
  expect([...reader.index.ids()]).toContain(NEW.id);
});
