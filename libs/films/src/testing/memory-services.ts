/**
 * All services in memory. They run the production code over an in-memory ListStore, so limits, errors, sessions and writes of
 * unknown outcome behave as in production. Separate fakes would duplicate those rules and drift from them.
 *
 * If `store.delayMs` is 0, they reply synchronously. `store.failNext` and `store.loseNextReply` make single calls fail.
 */
import { serviceContext, zoneId } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import type { Film } from '../index.js';
import type { Clock } from '@app/time';
import type { Services } from '../services/services.js';
import { genreLookup } from '../services/genre-lookup.js';
import { storedFavorites } from '../services/stored-favorites.js';
import { storedFilms } from '../services/stored-films.js';
import { storedBookmarks, storedRatings } from '../services/stored-marks.js';
import { storedRows } from '../services/stored-rows.js';
import { catalogWrites } from './catalog-writes.js';

export interface MemoryServices extends Services {
  readonly store: MemoryListStore;
}

/** @param films the catalog; add more with `loadFilms` */
export function memoryServices(clock: Clock, films: readonly Film[] = []): MemoryServices {
  const store = new MemoryListStore(clock);
  loadFilms(store, films);
  return { ...servicesOver(store, clock), store };
}

/** Returns the stored services over any ListStore, configured as for a gateway in zone-a. */
export function servicesOver(store: ListStore, clock: Clock): Services {
  const films = storedFilms(store, clock);
  const favorites = storedFavorites(store, { zone: zoneId('zone-a'), genreOf: genreLookup(films, clock).genreOf });
  return {
    films,
    favorites,
    bookmarks: storedBookmarks(store),
    ratings: storedRatings(store),
    rows: storedRows({ films, favorites, clock }),
  };
}

/** Loads the films synchronously. The store's `delayMs` must be 0. */
export function loadFilms(store: MemoryListStore, films: readonly Film[]): void {
  const context = serviceContext('test', Infinity);
  for (const write of catalogWrites(films)) store.write(write, context).subscribe();
}
