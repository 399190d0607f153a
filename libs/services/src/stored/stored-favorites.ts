/**
 * Favorites in the replicated store: one row of the table `favorites` per user, one item per film. Adding a film writes its item without
 * reading the list.
 */
import {
  assert,
  type CallContext,
  type Item,
  type ItemChange,
  type ListRequest,
  type Operation,
  type Placement,
  type RowKey,
  TriptychError,
} from '@app/contracts';
import type { ItemResult, ListStore, RowEvent, WriteReply } from '@app/list-store';
import { genreKey } from '@app/films';
import { concatMap, defer, isObservable, map, type Observable } from 'rxjs';
import type {
  FavoriteChange,
  FavoriteReply,
  FavoriteResult,
  FavoritesEvent,
  FavoritesPageRequest,
  FavoritesService,
  FavoriteWrite,
  PlacedFavorite,
} from '../favorites-service.js';
import { decodeAddedFrom, encodeAddedFrom, favoriteOf } from './favorite-value.js';
import { type GenreOf, genresOf } from './genre-lookup.js';
import { metadataOf, storedLookup, storedPage } from './stored-page.js';

export interface StoredFavoritesOptions {
  /** The gateway's zone, stored with each film it adds. Null if unknown. */
  readonly zone: string | null;
  readonly genreOf: GenreOf;
}

const TABLE = 'favorites';

export const favoritesRow = (user: string): RowKey => ({ table: TABLE, row: user });

/** Adds REQUEST_INVALID to the store's errors, if a film is placed next to itself or a genre name is malformed. */
export function storedFavorites(
  listStore: Pick<ListStore, 'write' | 'writeAll' | 'clear' | 'list' | 'get' | 'count' | 'watch'>,
  { zone, genreOf }: StoredFavoritesOptions,
): Required<FavoritesService> {
  const write = (request: FavoriteWrite, asked: Operation, context: CallContext): Observable<WriteReply> => {
    const { user, film, pending, level, fallback, seen } = request;
    const first = { table: TABLE, row: user, level, fallback, seen, item: film, operation: asked };
    return listStore.write(
      pending === undefined ? first : { ...first, operation: operationToSend(asked, pending.operation), pending },
      context,
    );
  };
  return {
    page: (request, context) =>
      storedPage(listStore, favoritesRow(request.user), request, favoriteOf, context, () => whereOf(request)),
    lookup: (request, context) => storedLookup(listStore, favoritesRow(request.user), request, favoriteOf, context),
    add: (request, context) =>
      defer(() => {
        const { film, position, device = null } = request;
        rejectOwnNeighbour(film, position);
        const withGenre = (genre: string | null): Observable<WriteReply> => {
          const value = encodeAddedFrom({ zone, device }, genre);
          return write(
            request,
            position === undefined ? { kind: 'add', value } : { kind: 'add', value, placement: position },
            context,
          );
        };
        const genre = genreOf(film, context);
        return isObservable(genre) ? genre.pipe(concatMap(withGenre)) : withGenre(genre);
      }).pipe(map(favoriteReply)),
    remove: (request, context) => defer(() => write(request, { kind: 'remove' }, context)).pipe(map(metadataOf)),
    move: (request, context) =>
      defer(() => {
        rejectOwnNeighbour(request.film, request.position);
        return write(request, { kind: 'move', placement: request.position }, context);
      }).pipe(map(favoriteReply)),
    writeAll: ({ user, add = [], remove = [], device = null, level, fallback, seen, pending }, context) =>
      genresOf(genreOf, add, context).pipe(
        concatMap((genres) => {
          const values = new Map([...new Set(genres)].map((genre) => [genre, encodeAddedFrom({ zone, device }, genre)]));
          const items = add.map((item, at) => ({ item, value: values.get(genres[at]!)! }));
          return listStore.writeAll({ ...favoritesRow(user), level, fallback, seen, pending, add: items, remove }, context);
        }),
        map((reply) => {
          const films = [...add, ...remove];
          return { ...metadataOf(reply), results: reply.results.map((result, at) => resultOf(films[at]!, result)) };
        }),
      ),
    clear: ({ user, level, fallback, seen, pending }, context) =>
      defer(() => listStore.clear({ ...favoritesRow(user), level, fallback, seen, pending }, context)).pipe(
        map((reply) => ({ ...metadataOf(reply), removed: reply.removed })),
      ),
    count: ({ film }, context) => defer(() => listStore.count({ table: TABLE, item: film }, context)),
    watch: ({ user, seen, atLeast }, context) =>
      defer(() => listStore.watch({ ...favoritesRow(user), seen, atLeast }, context).pipe(map(eventOf))),
  };
}

function whereOf({ device, genre }: FavoritesPageRequest): ListRequest['where'] {
  if (device === undefined && genre === undefined) return undefined;
  return { ...(device !== undefined && { device }), ...(genre !== undefined && { genre: genreKey(genre) }) };
}

function favoriteReply(reply: WriteReply): FavoriteReply {
  assert(reply.item !== null, 'the store replies to an add or a move with the item');
  return { achieved: reply.achieved, seen: reply.seen, favorite: favoriteOf(reply.item) };
}

function resultOf(film: string, one: ItemResult): FavoriteResult {
  if (one.result === 'absent') return { film, result: one.result };
  if (one.result === 'rejected') return { film, result: one.result, error: { code: one.error.code, detail: one.error.message } };
  return { film, result: one.result, favorite: favoriteOf(one.item) };
}

function eventOf(event: RowEvent): FavoritesEvent {
  const { seen } = event;
  return event.kind === 'full'
    ? { kind: 'list', favorites: event.items.map(placedFavorite), seen }
    : { kind: 'changes', changes: event.changes.map(changeOf), seen };
}

const placedFavorite = (item: Item): PlacedFavorite => ({ ...favoriteOf(item), position: item.position });

const changeOf = (change: ItemChange): FavoriteChange =>
  change.kind === 'removed'
    ? { kind: 'removed', film: change.item }
    : { kind: change.kind, favorite: placedFavorite(change.now) };

/**
 * Chooses the operation to send with a pending write. If the request is a retry, that is the pending operation. Only the
 * placement and the device are compared, because a retry through another gateway has a different zone.
 */
export function operationToSend(asked: Operation, pending: Operation): Operation {
  return JSON.stringify(intentOf(asked)) === JSON.stringify(intentOf(pending)) ? pending : asked;
}

function intentOf(operation: Operation): unknown {
  if (operation.kind === 'remove') return [operation.kind];
  const { kind, placement = null } = operation;
  return kind === 'add' ? [kind, placement, decodeAddedFrom(operation.value).device] : [kind, placement];
}

/** @throws TriptychError REQUEST_INVALID */
export function rejectOwnNeighbour(item: string, placement: Placement | undefined, what = 'a film'): void {
  if (typeof placement !== 'object') return;
  const neighbour = 'before' in placement ? placement.before : placement.after;
  if (neighbour !== item) return;
  throw new TriptychError('REQUEST_INVALID', `position: ${what} cannot be placed next to itself`, { neighbour });
}
