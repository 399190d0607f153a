import { Id } from '@app/nest/http/schemas';
import { PAGE_FIELDS } from '@app/nest/paging/list-query';
import { type Bookmark as StoredBookmark, BOOKMARKS } from '@app/films/services';
import { Module } from '@nestjs/common';
import { BookmarksService } from '../services/built-in-services.js';
import { z } from 'zod';
import { FilmDetailsModule, FilmsDegraded, IncludedFilm } from '../films/film-details.js';
import { marksController } from '../films/marks.controller.js';

const SecondsWatched = z.int().min(BOOKMARKS.min).max(BOOKMARKS.max).describe('Seconds of the film watched.');

const SetBookmark = z.strictObject({ secondsWatched: SecondsWatched }).meta({ id: 'SetBookmark' });

const At = z.iso.datetime({ precision: 3 }).describe('When the bookmark was set.');
const Bookmark = z
  .strictObject({ filmId: Id, secondsWatched: SecondsWatched, at: At, film: IncludedFilm })
  .meta({ id: 'Bookmark', description: 'How far a user has watched a film, from 0 to 86,400 seconds.' });
type Bookmark = z.output<typeof Bookmark>;

const BookmarksPage = z
  .strictObject({ items: z.array(Bookmark), ...PAGE_FIELDS, degraded: FilmsDegraded })
  .meta({ id: 'BookmarksPage', description: "One page of a user's bookmarks, with the cursor of the next page." });

const viewOf = ({ film, secondsWatched, at }: StoredBookmark): Bookmark => ({ filmId: film, secondsWatched, at });

const BookmarksController = marksController({
  service: BookmarksService,
  title: 'Bookmark',
  order: 'when each was last set',
  field: 'secondsWatched',
  body: SetBookmark,
  entry: Bookmark,
  page: BookmarksPage,
  viewOf,
});

/** Serves the routes of a user's bookmarks. */
@Module({ imports: [FilmDetailsModule], controllers: [BookmarksController] })
export class BookmarksModule {}
