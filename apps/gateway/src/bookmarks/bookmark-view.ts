/** Schemas of bookmarks in the REST API. */
import { z } from 'zod';
import { type Bookmark as StoredBookmark, BOOKMARKS } from '@app/services';
import { Id } from '@app/nest/http/schemas';
import { PAGE_FIELDS } from '@app/nest/paging/list-query';
import { FilmsDegraded, IncludedFilm } from '../films/film-details.js';

const SecondsWatched = z.int().min(BOOKMARKS.min).max(BOOKMARKS.max).describe('Seconds of the film watched.');

export const SetBookmark = z.strictObject({ secondsWatched: SecondsWatched }).meta({ id: 'SetBookmark' });

const At = z.iso.datetime({ precision: 3 }).describe('When the bookmark was set.');
export const Bookmark = z
  .strictObject({ filmId: Id, secondsWatched: SecondsWatched, at: At, film: IncludedFilm })
  .meta({ id: 'Bookmark', description: 'How far a user has watched a film, from 0 to 86,400 seconds.' });
export type Bookmark = z.output<typeof Bookmark>;

export const BookmarksPage = z
  .strictObject({ items: z.array(Bookmark), ...PAGE_FIELDS, degraded: FilmsDegraded })
  .meta({ id: 'BookmarksPage', description: "One page of a user's bookmarks, with the cursor of the next page." });

export const viewOf = ({ film, secondsWatched, at }: StoredBookmark): Bookmark => ({ filmId: film, secondsWatched, at });
