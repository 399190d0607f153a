/** Schemas of batches and clears of favorites in the REST API. */
import { z } from 'zod';
import { Id } from '@app/nest/http/schemas';
import { batchArray, batchBody, batchResponse, resultFields } from '@app/nest/lists/batch-schemas';
import { Device, Favorite } from './favorite-view.js';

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
