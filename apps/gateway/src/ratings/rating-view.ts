/** Schemas of ratings in the REST API. */
import { z } from 'zod';
import { type Rating as StoredRating, RATINGS } from '@app/services';
import { Id } from '@app/nest/http/schemas';
import { PAGE_FIELDS } from '@app/nest/paging/list-query';
import { FilmsDegraded, IncludedFilm } from '../films/film-details.js';

const Stars = z.int().min(RATINGS.min).max(RATINGS.max).describe('Number of stars; higher is better.');

export const SetRating = z.strictObject({ stars: Stars }).meta({ id: 'SetRating' });

const At = z.iso.datetime({ precision: 3 }).describe('When the rating was set.');
export const Rating = z
  .strictObject({ filmId: Id, stars: Stars, at: At, film: IncludedFilm })
  .meta({ id: 'Rating', description: "A user's rating of a film, from 1 to 5 stars." });
export type Rating = z.output<typeof Rating>;

export const RatingsPage = z
  .strictObject({ items: z.array(Rating), ...PAGE_FIELDS, degraded: FilmsDegraded })
  .meta({ id: 'RatingsPage', description: "One page of a user's ratings, with the cursor of the next page." });

export const viewOf = ({ film, stars, at }: StoredRating): Rating => ({ filmId: film, stars, at });
