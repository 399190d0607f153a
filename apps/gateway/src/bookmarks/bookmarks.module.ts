import { Module } from '@nestjs/common';
import { FilmDetailsModule } from '../films/film-details.js';
import { BookmarksController } from './bookmarks.controller.js';

@Module({ imports: [FilmDetailsModule], controllers: [BookmarksController] })
export class BookmarksModule {}
