/** Declares a service's name and methods. remote-service.ts and serve-service.ts derive the client and server from it. */
import type { BookmarksService, RatingsService } from '../film-marks.js';
import type { FavoritesService } from '../favorites-service.js';
import type { FilmsService } from '../films-service.js';
import type { RowsService } from '../rows-service.js';
import type { Services } from '../services.js';

/** Reads and writes have one reply, and reads may be retried. A stream runs until unsubscribed. */
export type MethodKind = 'read' | 'write' | 'stream';

export interface ServiceDeclaration<S> {
  /** The prefix of the wire patterns, such as `films` in `films.lookup`. */
  readonly name: string;
  readonly methods: { readonly [M in keyof S]: MethodKind };
}

/** @param methods every method; the compiler reports missing and unknown ones */
export function defineService<S>(name: string, methods: ServiceDeclaration<S>['methods']): ServiceDeclaration<S> {
  return { name, methods };
}

export const favoritesDeclaration = defineService<FavoritesService>('favorites', {
  page: 'read',
  lookup: 'read',
  add: 'write',
  remove: 'write',
  move: 'write',
  count: 'read',
  watch: 'stream',
});

export const filmsDeclaration = defineService<FilmsService>('films', { lookup: 'read', page: 'read', topRated: 'read' });

const MARKS = { set: 'write', remove: 'write', lookup: 'read', page: 'read' } as const;
export const bookmarksDeclaration = defineService<BookmarksService>('bookmarks', MARKS);
export const ratingsDeclaration = defineService<RatingsService>('ratings', MARKS);

export const rowsDeclaration = defineService<RowsService>('rows', { rows: 'read', films: 'read' });

export const serviceDeclarations: { readonly [Name in keyof Services]: ServiceDeclaration<Services[Name]> } = {
  favorites: favoritesDeclaration,
  films: filmsDeclaration,
  bookmarks: bookmarksDeclaration,
  ratings: ratingsDeclaration,
  rows: rowsDeclaration,
};
