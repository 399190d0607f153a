import { Module } from '@nestjs/common';
import { RatingsService } from '@app/film-platform/services/built-in-services';
import { FilmDetailsModule } from '../films/film-details.js';
import { marksController } from '../films/marks.controller.js';
import { Rating, RatingsPage, SetRating, viewOf } from './rating-view.js';

const RatingsController = marksController({
  service: RatingsService,
  title: 'Rating',
  order: 'when each film was first rated',
  field: 'stars',
  body: SetRating,
  entry: Rating,
  page: RatingsPage,
  viewOf,
});

/** Serves the routes of a user's ratings. */
@Module({ imports: [FilmDetailsModule], controllers: [RatingsController] })
export class RatingsModule {}
