/** The protected clients of the five built-in services. Inject them by class. */
import {
  bookmarksDeclaration,
  favoritesDeclaration,
  filmsDeclaration,
  ratingsDeclaration,
  rowsDeclaration,
} from '@app/films/services';
import { clientOf } from '@app/services';

/** The film catalog. */
export class FilmsService extends clientOf(filmsDeclaration) {}
/** Each user's favorite films, in the user's own order. */
export class FavoritesService extends clientOf(favoritesDeclaration) {}
/** How far each user has watched each film. */
export class BookmarksService extends clientOf(bookmarksDeclaration) {}
/** The stars that each user gave to each film. */
export class RatingsService extends clientOf(ratingsDeclaration) {}
/** The rows of each user's home page. */
export class RowsService extends clientOf(rowsDeclaration) {}

export const BUILT_IN_SERVICES = [FilmsService, FavoritesService, BookmarksService, RatingsService, RowsService] as const;
