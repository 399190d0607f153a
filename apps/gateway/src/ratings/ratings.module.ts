import { Id } from '@app/nest/http/schemas';
import { PAGE_FIELDS } from '@app/nest/paging/list-query';
import { type Rating as StoredRating, RATINGS } from '@app/films/services';
import { Module } from '@nestjs/common';
import { RatingsService } from '../services/built-in-services.js';
import { z } from 'zod';
import { FilmDetailsModule, FilmsDegraded, IncludedFilm } from '../films/film-details.js';
import { marksController } from '../films/marks.controller.js';

const Stars = z.int().min(RATINGS.min).max(RATINGS.max).describe('Number of stars; higher is better.');

const SetRating = z.strictObject({ stars: Stars }).meta({ id: 'SetRating' });

const At = z.iso.datetime({ precision: 3 }).describe('When the rating was set.');
const Rating = z
  .strictObject({ filmId: Id, stars: Stars, at: At, film: IncludedFilm })
  .meta({ id: 'Rating', description: "A user's rating of a film, from 1 to 5 stars." });
type Rating = z.output<typeof Rating>;

const RatingsPage = z
  .strictObject({ items: z.array(Rating), ...PAGE_FIELDS, degraded: FilmsDegraded })
  .meta({ id: 'RatingsPage', description: "One page of a user's ratings, with the cursor of the next page." });

const viewOf = ({ film, stars, at }: StoredRating): Rating => ({ filmId: film, stars, at });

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
