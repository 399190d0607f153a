/**
 * Favorites in the replicated store: one row of the table `favorites` per user, one item per film. Adding a film writes its item without
 * reading the list.
 */
import type { ListRequest, Operation, RowKey } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { genreKey } from '../index.js';
import { concatMap, defer, isObservable, type Observable } from 'rxjs';
import type { FavoriteReply, FavoritesPageRequest, FavoritesService } from './favorites-service.js';
import { listCalls } from '@app/services';
import { decodeAddedFrom, encodeAddedFrom, favoriteOf } from './favorite-value.js';
import { type GenreOf, genresOf } from './genre-lookup.js';

export interface StoredFavoritesOptions {
  /** The gateway's zone, stored with each film it adds. Null if unknown. */
  readonly zone: string | null;
  readonly genreOf: GenreOf;
}

const TABLE = 'favorites';

export const favoritesRow = (user: string): RowKey => ({ table: TABLE, row: user });

export const FAVORITE_NAMES = { item: 'film', items: 'films', entry: 'favorite', entries: 'favorites' } as const;

interface FavoriteContent {
  readonly device?: string | null;
  readonly genre?: string | null;
}

/** Adds REQUEST_INVALID to the store's errors, if a film is placed next to itself or a genre name is malformed. */
export function storedFavorites(
  listStore: Pick<ListStore, 'write' | 'writeAll' | 'clear' | 'list' | 'get' | 'count' | 'watch'>,
  { zone, genreOf }: StoredFavoritesOptions,
): Required<FavoritesService> {
  const encode = ({ device = null, genre }: FavoriteContent): Uint8Array => encodeAddedFrom({ zone, device }, genre);
  const format = { names: FAVORITE_NAMES, rowOf: favoritesRow, encode, entryOf: favoriteOf, whereOf, operationToSend };
  const { set: _, update: __, ...list } = listCalls(format, listStore);
  return {
    ...list,
    add: (request, context) =>
      defer(() => {
        const withGenre = (genre: string | null): Observable<FavoriteReply> => list.add({ ...request, genre }, context);
        const genre = genreOf(request.film, context);
        return isObservable(genre) ? genre.pipe(concatMap(withGenre)) : withGenre(genre);
      }),
    writeAll: ({ add = [], device, ...request }, context) =>
      genresOf(genreOf, add, context).pipe(
        concatMap((genres) =>
          list.writeAll({ ...request, add: add.map((film, at) => ({ film, device, genre: genres[at] })) }, context),
        ),
      ),
    count: ({ film }, context) => defer(() => listStore.count({ table: TABLE, item: film }, context)),
  };
}

function whereOf({ device, genre }: Partial<FavoritesPageRequest>): ListRequest['where'] {
  if (device === undefined && genre === undefined) return undefined;
  return { ...(device !== undefined && { device }), ...(genre !== undefined && { genre: genreKey(genre) }) };
}

/**
 * Chooses the operation to send with a pending write. If the request is a retry, that is the pending operation. Only the
 * placement and the device are compared, because a retry through another gateway has a different zone.
 */
export function operationToSend(asked: Operation, pending: Operation): Operation {
  return JSON.stringify(intentOf(asked)) === JSON.stringify(intentOf(pending)) ? pending : asked;
}

function intentOf(operation: Operation): unknown {
  if (operation.kind === 'remove' || operation.kind === 'update') return [operation.kind];
  const { kind, placement = null } = operation;
  return kind === 'add' ? [kind, placement, decodeAddedFrom(operation.value).device] : [kind, placement];
}
