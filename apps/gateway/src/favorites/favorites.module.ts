import { Module } from '@nestjs/common';
import { FilmDetailsModule } from '../films/film-details.js';
import { FavoriteEventsController } from './favorite-events.controller.js';
import { FavoritesController } from './favorites.controller.js';

@Module({ imports: [FilmDetailsModule], controllers: [FavoritesController, FavoriteEventsController] })
export class FavoritesModule {}
