import { type Film, readFilms } from '../index.js';
import { catalogOf, type FilmsPage, type FilmsService, storedFilms } from '@app/films/services';
import { aFilm, loadFilms, memoryServices, type MemoryServices } from '@app/films/testing';
import { SimClock } from '@app/time';
import { BehaviorSubject, map, of, type Subscription, throwError } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { serviceContext, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { encodeFilm, FILM_STAMPS, shardOf } from '../catalog-rows.js';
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

describe('the reader of a stored catalog', () => {
  /** Returns the rows that are read from a minute after the start. */
  function followStored(hints: ListStore['hints'] = services.store.hints): string[] {
    const { store } = services;
    const reads: string[] = [];
    const list: ListStore['list'] = (request, context) => (reads.push(request.row), store.list(request, context));
    follow(storedFilms({ list, get: store.get.bind(store), hints }, clock));
    clock.advance(61_000);
    reads.length = 0;
    return reads;
  }
  const writeUnstamped = (film: Film): void => {
    const add = [{ item: film.id, value: encodeFilm(film, 1) }];
    services.store.writeAll({ ...shardOf(film.id), add }, serviceContext('test', Infinity)).subscribe();
  };

  it('reads the stamps and probes one row every 30 seconds, however often the catalog is used', () => {
    const reads = followStored();
    for (let second = 0; second < 300; second++) {
      reader.source.current(serviceContext('test', Infinity)).subscribe();
      clock.advance(1_000);
      expect(reader.fresh).not.toBeNull();
    }
    expect([reads.length, reads.filter((row) => row === FILM_STAMPS.row).length]).toEqual([20, 10]);
  });

  it('indexes an edit within a second, and then becomes quiet again', () => {
    const reads = followStored();
    loadFilms(services.store, [NEW]);
    clock.advance(1_020);
    expect(reader.index.search('something new', 5)[0]).toBe('new');
    clock.advance(20_000);
    reads.length = 0;
    clock.advance(60_000);
    expect(reads).toHaveLength(4);
  });

  it('notices a film that was replaced without a stamp, as by a late write', () => {
    followStored();
    writeUnstamped({ ...FILMS[0]!, title: 'Late' });
    clock.advance(1_000);
    expect(reader.fresh!.film(FILMS[0]!.id)!.title).toBe('Late');
  });

  it('notices within seconds the rows that a restore adds without stamps', () => {
    followStored();
    for (let at = 0; at < 400; at++) writeUnstamped(aFilm(`restored-${at}`));
    clock.advance(4_000);
    expect(reader.fresh!.size).toBe(1_600);
  });

  it.each([
    ['are lost', true, 30_000],
    ['are unavailable', false, 1_000],
  ])('notices an edit if hints %s', (_, isWaiting, withinMs) => {
    followStored(() => of(isWaiting));
    loadFilms(services.store, [NEW]);
    clock.advance(withinMs);
    expect(reader.fresh!.film('new')).toEqual(NEW);
  });

  it('does not read the films again because hints have been interrupted', () => {
    const hints$ = new BehaviorSubject(true);
    const reads = followStored(() => hints$);
    for (const isWaiting of [false, true]) hints$.next(isWaiting);
    clock.advance(10_000);
    // Only the probes read a row of films.
    expect(reads.filter((row) => row !== FILM_STAMPS.row).length).toBeLessThanOrEqual(2);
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
