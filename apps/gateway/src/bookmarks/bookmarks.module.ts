import { Module } from '@nestjs/common';
import { BookmarksService } from '@app/film-platform/services/built-in-services';
import { FilmDetailsModule } from '../films/film-details.js';
import { marksController } from '../films/marks.controller.js';
import { Bookmark, BookmarksPage, SetBookmark, viewOf } from './bookmark-view.js';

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
