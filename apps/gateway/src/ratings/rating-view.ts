/** Schemas of ratings in the REST API. */
import { z } from 'zod';
import { type Rating as StoredRating, RATINGS } from '@app/services';
import { FilmsDegraded, IncludedFilm } from '../films/film-details.js';
import { Id } from '../http/schemas.js';
import { PAGE_FIELDS } from '../paging/list-query.js';

const Stars = z.int().min(RATINGS.min).max(RATINGS.max).describe('Number of stars; higher is better.');

export const SetRating = z.strictObject({ stars: Stars }).meta({ id: 'SetRating' });

const At = z.iso.datetime({ precision: 3 }).describe('When the rating was set.');
export const Rating = z.strictObject({ filmId: Id, stars: Stars, at: At, film: IncludedFilm }).meta({ id: 'Rating' });
export type Rating = z.output<typeof Rating>;

export const RatingsPage = z
  .strictObject({ items: z.array(Rating), ...PAGE_FIELDS, degraded: FilmsDegraded })
  .meta({ id: 'RatingsPage' });

export const viewOf = ({ film, stars, at }: StoredRating): Rating => ({ filmId: film, stars, at });
