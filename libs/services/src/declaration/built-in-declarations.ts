/** The declarations of the five built-in services. */
import type { BookmarksService, RatingsService } from '../film-marks.js';
import type { FavoritesService } from '../favorites-service.js';
import type { FilmsService } from '../films-service.js';
import type { RowsService } from '../rows-service.js';
import type { Services } from '../services.js';
import { defineService, type ServiceDeclaration } from './service-declaration.js';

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
