/** Schemas of favorites in the REST API. */
import { batchArray, batchBody, batchResponse, resultFields } from '@app/nest/lists/batch-schemas';
import { z } from 'zod';
import type { Favorite as StoredFavorite } from '@app/films/services';
import { Id, positionOf } from '@app/nest/http/schemas';
import { PAGE_FIELDS } from '@app/nest/paging/list-query';
import { GenreFilter } from '../films/film-view.js';
import { FilmListQuery, FilmsDegraded, Include, IncludedFilm } from '../films/film-details.js';

export const DEVICE_MAX_LENGTH = 128;

/** Lone surrogates are rejected, because they do not survive UTF-8 encoding. */
export const Device = z
  .string()
  .min(1)
  .max(DEVICE_MAX_LENGTH)
  .refine((text) => !/\p{Surrogate}/u.test(text), 'must be well-formed Unicode')
  .describe('Free-form name of the device that added the film.');

export const Position = positionOf('film');

export const ListQuery = FilmListQuery.extend({
  device: Device.optional().describe('Return only films added with this device.'),
  genre: GenreFilter,
});
export type ListQuery = z.output<typeof ListQuery>;

/** Null is treated as absent, because responses use null for a missing device, and typed clients send every field. */
export const AddBody = z
  .strictObject({ position: Position.nullish(), device: Device.nullish() })
  .default({})
  .meta({ id: 'AddFavorite' });
export type AddBody = z.output<typeof AddBody>;

export const MoveBody = z.strictObject({ position: Position }).meta({ id: 'MoveFavorite' });
export type MoveBody = z.output<typeof MoveBody>;

export const AddedFrom = z.strictObject({
  zone: z.string().nullable().describe('Zone of the gateway that added the film.'),
  device: z.string().nullable(),
});
export type AddedFrom = z.output<typeof AddedFrom>;

export const Favorite = z
  .strictObject({ filmId: Id, addedAt: z.iso.datetime({ precision: 3 }), addedFrom: AddedFrom, film: IncludedFilm })
  .meta({ id: 'Favorite', description: "A film in a user's favorites, with when (ISO 8601) and from where it was added." });
export type Favorite = z.output<typeof Favorite>;

export const FavoriteQuery = z.strictObject({ include: Include });
export type FavoriteQuery = z.output<typeof FavoriteQuery>;

export const FoundFavorite = Favorite.extend({ degraded: FilmsDegraded }).meta({ id: 'FoundFavorite' });
export type FoundFavorite = z.output<typeof FoundFavorite>;

export const FavoritesPage = z
  .strictObject({ items: z.array(Favorite), ...PAGE_FIELDS, degraded: FilmsDegraded })
  .meta({ id: 'FavoritesPage', description: "One page of a user's favorites, with the cursor of the next page." });
export type FavoritesPage = z.output<typeof FavoritesPage>;

export function viewOf({ film, addedAt, addedFrom }: StoredFavorite): Favorite {
  return { filmId: film, addedAt, addedFrom };
}

const Films = batchArray(Id, 'film');

export const FavoritesBatch = batchBody<string>(
  'ChangeFavorites',
  'film',
  {
    add: Films.describe('Films to append, in this order. A film that is already in the list stays in place.'),
    remove: Films.describe('Films to remove. They are removed before the others are added.'),
    device: Device.nullish(),
  },
  (film) => film,
);

const FilmResult = z
  .strictObject({ filmId: Id, ...resultFields('film', 'favorite', Favorite) })
  .meta({ id: 'FavoriteResult', description: 'The outcome of a batch for one film.' });

export const FavoritesChanged = batchResponse('FavoritesChanged', 'film', FilmResult);

const PlacedFavorite = Favorite.extend({
  position: z.string().describe('Sort the list by `position`, then `filmId`, both as plain ASCII.'),
}).meta({ id: 'PlacedFavorite' });

const ChangedFavorite = PlacedFavorite.extend({ degraded: FilmsDegraded }).meta({ id: 'ChangedFavorite' });

/** The data schema of each event, keyed by event name. The data of `unavailable` is the Problem schema. */
export const FAVORITES_EVENTS = {
  list: z.strictObject({ items: z.array(PlacedFavorite), degraded: FilmsDegraded }).meta({ id: 'WholeList' }),
  added: ChangedFavorite,
  moved: ChangedFavorite,
  removed: z.strictObject({ filmId: Id }).meta({ id: 'RemovedFavorite' }),
};
