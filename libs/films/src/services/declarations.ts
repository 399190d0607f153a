/**
 * The declarations of the five built-in services.
 *
 * The policies are the defaults for existing applications and tests, and suit a page of 300 ms. A gateway declares its policies in
 * home.controller.ts.
 */
import { z } from 'zod';
import { ID_PATTERN, type RowKey } from '@app/contracts';
import { ALL_FILMS, type Film, genreRow, TOP_RATED } from '../index.js';
import type { BookmarksService, FilmMarks, RatingsService } from './film-marks.js';
import { decodeAddedFrom } from './favorite-value.js';
import type { FavoritesService } from './favorites-service.js';
import type { FilmsLookup, FilmsService } from './films-service.js';
import {
  defineService,
  listMethods,
  LOOKUP_MAX,
  type LookupReply,
  read,
  type ServiceDeclaration,
  type ServicePolicy,
} from '@app/services';
import type { FilmRow, RowsService } from './rows-service.js';
import type { Services } from './services.js';
import { clearSingly, writeAllSingly } from './single-writes.js';
import { FAVORITE_NAMES, favoritesRow } from './stored-favorites.js';
import { BOOKMARKS, decodeMark, MARK_NAMES, type MarkKind, marksRow, RATINGS } from './stored-marks.js';

const LOOKUPS: ServicePolicy = { timeoutMs: 120, slowMs: 100, hedge: false };
/** The policy for the first two stages, which read the rows and then their films. Each stage has a quarter of the page's time. */
const ROW_CALLS: ServicePolicy = { timeoutMs: 70, slowMs: 60, hedge: false };

const batch = { keys: 'films', values: 'found', keysMax: LOOKUP_MAX } as const;
const { set: _, update: __, ...favorites } = listMethods(FAVORITE_NAMES, favoritesRow);
const favoritesOf = ({ user }: { readonly user: string }): RowKey => favoritesRow(user);

/** Declares the built-in `favorites` service, which reads, changes and watches a user's list, so that you can call or host it. */
export const favoritesDeclaration: ServiceDeclaration<FavoritesService> = {
  ...defineService<FavoritesService>(
    'favorites',
    {
      ...favorites,
      writeAll: { ...favorites.writeAll, substitute: writeAllSingly },
      clear: { ...favorites.clear, substitute: clearSingly },
      count: read({
        access: () => ALL_FILMS,
        public: true,
        cache: { ttlMs: 5_000, staleMs: 10_000, when: ({ coverage }) => coverage === 1 },
      }),
    },
    LOOKUPS,
  ),
  decodeValue: decodeAddedFrom,
};

/** Declares the built-in `films` service, which reads the catalog, so that you can call or host it. Its default timeout is 120 ms. */
export const filmsDeclaration = defineService<FilmsService>(
  'films',
  {
    lookup: read<FilmsLookup, LookupReply<Film>, unknown>({
      // A batch is shared with other requests, and an invalid id would fail them too.
      request: z.looseObject({ films: z.array(z.string().regex(ID_PATTERN, 'must be a valid film id')).readonly() }),
      row: () => ALL_FILMS,
      public: true,
      batch,
    }),
    page: read({ row: ({ genre }) => (genre === undefined ? ALL_FILMS : genreRow(genre)), public: true }),
    topRated: read({ row: () => TOP_RATED, public: true }),
  },
  LOOKUPS,
);

function marksDeclaration<Mark>(kind: MarkKind<Mark>): ServiceDeclaration<FilmMarks<Mark, number>> {
  const { set, remove, lookup, page } = listMethods(MARK_NAMES, (user) => marksRow(kind, user));
  const declaration = defineService<FilmMarks<Mark, number>>(kind.table, { set, remove, lookup, page }, LOOKUPS);
  return { ...declaration, decodeValue: (bytes) => decodeMark(kind, bytes) };
}

/** Declares the built-in `bookmarks` service, so that you can call or host it. Its default timeout is 120 ms. */
export const bookmarksDeclaration: ServiceDeclaration<BookmarksService> = marksDeclaration(BOOKMARKS);
/** Declares the built-in `ratings` service, so that you can call or host it. Its default timeout is 120 ms. */
export const ratingsDeclaration: ServiceDeclaration<RatingsService> = marksDeclaration(RATINGS);

const anyArray = <T>(): z.ZodType<T[]> => z.custom<T[]>(Array.isArray, 'expected an array');

/**
 * The rows are derived from the user's favorites, so reading them requires access to the favorites. The schemas check only for
 * lists, because a page skips invalid entries and shows the rest.
 */
export const rowsDeclaration = defineService<RowsService>(
  'rows',
  {
    rows: read({ access: favoritesOf, reply: z.object({ rows: anyArray<FilmRow>(), missing: anyArray<string>() }) }),
    films: read({ access: favoritesOf, reply: z.object({ films: anyArray<string>() }) }),
  },
  ROW_CALLS,
);

export const serviceDeclarations: { readonly [Name in keyof Services]: ServiceDeclaration<Services[Name]> } = {
  films: filmsDeclaration,
  favorites: favoritesDeclaration,
  bookmarks: bookmarksDeclaration,
  ratings: ratingsDeclaration,
  rows: rowsDeclaration,
};
