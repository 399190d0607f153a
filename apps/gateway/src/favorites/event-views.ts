/** Schemas of the events of a favorites list, for the OpenAPI description. The data of `unavailable` is the Problem schema. */
import { z } from 'zod';
import { Id } from '@app/nest/http/schemas';
import { FilmsDegraded } from '../films/film-details.js';
import { Favorite } from './favorite-view.js';

export const PlacedFavorite = Favorite.extend({
  position: z.string().describe('Sort the list by `position`, then `filmId`, both as plain ASCII.'),
}).meta({ id: 'PlacedFavorite' });
export type PlacedFavorite = z.output<typeof PlacedFavorite>;

const ChangedFavorite = PlacedFavorite.extend({ degraded: FilmsDegraded }).meta({ id: 'ChangedFavorite' });

/** The data schema of each event, keyed by event name. */
export const FAVORITES_EVENTS = {
  list: z.strictObject({ items: z.array(PlacedFavorite), degraded: FilmsDegraded }).meta({ id: 'WholeList' }),
  added: ChangedFavorite,
  moved: ChangedFavorite,
  removed: z.strictObject({ filmId: Id }).meta({ id: 'RemovedFavorite' }),
};
