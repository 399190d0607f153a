import { Module } from '@nestjs/common';
import { FilmDetailsModule } from '../films/film-details.js';
import { FavoritesController } from './favorites.controller.js';

/** Serves the routes of a user's favorites, including batches and events. */
@Module({ imports: [FilmDetailsModule], controllers: [FavoritesController] })
export class FavoritesModule {}
