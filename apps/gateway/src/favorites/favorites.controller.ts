import { z } from 'zod';
import { FAVORITE_NAMES } from '@app/films/services';
import { LastEventId } from '@app/nest/events/row-events';
import { listController } from '@app/nest/lists/list.controller';
import { FavoritesService } from '../services/built-in-services.js';
import { FilmItems, Include } from '../films/film-details.js';
import {
  AddBody,
  Favorite,
  FavoriteQuery,
  FAVORITES_EVENTS,
  FavoritesBatch,
  FavoritesChanged,
  FavoritesPage,
  FoundFavorite,
  ListQuery,
  MoveBody,
  viewOf,
} from './favorite-view.js';

export const FavoritesController = listController({
  service: FavoritesService,
  title: 'Favorites',
  names: FAVORITE_NAMES,
  details: FilmItems,
  notFound: 'this film is not in the list',
  viewOf,
  dateOf: ({ addedAt }) => addedAt,
  writeOf: ({ position, device }: AddBody) => ({ position: position ?? undefined, device: device ?? undefined }),
  batchOf: ({ add, device }) => ({ add, device: device ?? undefined }),
  operations: {
    page: {
      operationId: 'listFavorites',
      summary: 'Returns a page of the list, optionally sorted, or filtered by ids, device or genre',
      description:
        'A filter, `sort=added` and `sort=title` read the whole list for each page. The `genre` filter uses the genre that a film ' +
        'had when it was added. A filtered `linearizable` page may be short, or empty, and still have a `nextCursor`.',
      output: FavoritesPage,
      query: ListQuery,
    },
    get: {
      operationId: 'getFavorite',
      summary: 'Returns the entry of a film, or 404 if the film is not in the list',
      description: 'The path of a film with the id `events` is the event stream. Look that film up with `?ids=events`.',
      query: FavoriteQuery,
      output: FoundFavorite,
    },
    put: {
      operationId: 'addFavorite',
      summary: 'Adds a film; a film already in the list keeps its position unless a position is given',
      body: AddBody,
      output: Favorite,
    },
    remove: { operationId: 'removeFavorite', summary: 'Removes a film; succeeds if it is not in the list' },
    patch: { operationId: 'moveFavorite', summary: 'Moves a film within the list', body: MoveBody, output: Favorite },
    change: {
      operationId: 'changeFavorites',
      summary: 'Adds and removes up to 500 films, or clears the list',
      body: FavoritesBatch,
      output: FavoritesChanged,
    },
    watch: {
      operationId: 'watchFavorites',
      summary: 'Streams changes to the list as server-sent events',
      description:
        'The first event is `list`, with `{"items": [favorite, ...]}`. It is followed by `added` and `moved`, each with a ' +
        'favorite, and `removed`, with `{"filmId"}`. Favorites have an additional `position`: sort the list by `position`, then ' +
        '`filmId`, both as plain ASCII. `added` replaces a film that is already known. After a reconnect with the id of the last ' +
        'event, the stream continues with the changes missed, or starts again with `list` if they are no longer known. Requests ' +
        'with `Accept: text/event-stream`, which EventSource sends, receive temporary errors (5xx) as status 200 with an ' +
        '`unavailable` event that contains the problem and ends the stream; `retry` gives the reconnection delay. With ' +
        '`include=film` each favorite has its `film`, and the data has `degraded`: true if the catalog was not available. Such a ' +
        'stream ends after ten seconds, and the next one starts with `list`.',
      events: FAVORITES_EVENTS,
      // Generated clients know these schemas as `ListEvent`, `AddedEvent` and so on.
      eventSchemaPrefix: '',
      query: z.strictObject({ include: Include, lastEventId: LastEventId }),
    },
  },
});
