import type { CallContext } from '@app/contracts';
import { favoritesRow, type PageRequest } from '@app/services';
import { includeFilmsOfPage } from '../films/include-films.js';
import type { GatewayPorts } from '../gateway-ports.js';
import { ANSWER_HEADERS, CONSISTENCY_HEADER, RETRY_TOKEN_HEADER, SESSION_TOKEN_HEADER } from '../http/documented-headers.js';
import { callOf } from '../http/request-context.js';
import { defineRoute, type Route } from '../http/route.js';
import { readPage } from '../http/row-page.js';
import { answerWrite, type WriteOptions, type WrittenItem } from '../http/row-write.js';
import type { ServiceLayer } from '../services/service-layer.js';
import {
  AddBody,
  Favorite,
  FavoritePath,
  FavoritesPage,
  ListPath,
  ListQuery,
  MoveBody,
  pageJson,
  viewOf,
} from './favorite-view.js';

export function favoritesRoutes(ports: GatewayPorts, layer: ServiceLayer): Route[] {
  const { favorites } = ports.services;
  const common = { tag: 'favorites', headers: [SESSION_TOKEN_HEADER, CONSISTENCY_HEADER], success: { headers: ANSWER_HEADERS } };
  const ofOne = { ...common, path: 'v1/users/:userId/favorites/:filmId', headers: [...common.headers, RETRY_TOKEN_HEADER] };
  return [
    defineRoute({
      ...common,
      method: 'GET',
      path: 'v1/users/:userId/favorites',
      operationId: 'listFavorites',
      summary: 'Returns a page of the list, optionally filtered by device or genre',
      description:
        'With a filter, each page searches at most 2,000 films of the list. It may therefore hold fewer films than `limit`, or none, and ' +
        'still have a `nextCursor`. The filter uses the genre that a film had when it was added.',
      inputs: { path: ListPath, query: ListQuery },
      output: FavoritesPage,
      refusals: [400, 403, 503, 504],
      answer({ path: { userId }, query }, request, reply) {
        const call = callOf(request, 'read', ports);
        const { device, include } = query;
        const genre = query.genre === undefined ? undefined : layer.catalog.genreIdOf(query.genre);
        const ask = ({ level, fallback, seen, limit, after }: PageRequest, context: CallContext) =>
          favorites.page({ level, fallback, seen, limit, after, user: userId, device, genre }, context);
        const page$ = readPage(favoritesRow(userId), query, ask, viewOf, call, reply, ports);
        if (include !== undefined) return includeFilmsOfPage(page$, layer, call);
        void reply.type('application/json; charset=utf-8').serializer(pageJson);
        return page$;
      },
    }),
    defineRoute({
      ...ofOne,
      method: 'PUT',
      operationId: 'addFavorite',
      summary: 'Adds a film; a film already in the list keeps its position unless a position is given',
      inputs: { path: FavoritePath, body: AddBody },
      output: Favorite,
      refusals: [400, 403, 409, 413, 415, 503, 504],
      answer({ path, body: { position, device } }, request, reply) {
        const add = ({ level, fallback, seen, pending }: WriteOptions, context: CallContext) =>
          favorites.add(
            {
              level,
              fallback,
              seen,
              pending,
              user: path.userId,
              film: path.filmId,
              position: position ?? undefined,
              device: device ?? undefined,
            },
            context,
          );
        return answerWrite(request, reply, itemOf(path), add, ({ favorite }) => viewOf(favorite), ports);
      },
    }),
    defineRoute({
      ...ofOne,
      method: 'DELETE',
      operationId: 'removeFavorite',
      summary: 'Removes a film; succeeds if it is not in the list',
      inputs: { path: FavoritePath },
      output: null,
      refusals: [400, 403, 503, 504],
      answer({ path }, request, reply) {
        return answerWrite(
          request,
          reply,
          itemOf(path),
          (terms, context) => favorites.remove({ ...requestOf(path), ...terms }, context),
          () => null,
          ports,
        );
      },
    }),
    defineRoute({
      ...ofOne,
      method: 'PATCH',
      operationId: 'moveFavorite',
      summary: 'Moves a film within the list',
      inputs: { path: FavoritePath, body: MoveBody },
      output: Favorite,
      refusals: [400, 403, 404, 409, 413, 415, 503, 504],
      answer({ path, body: { position } }, request, reply) {
        return answerWrite(
          request,
          reply,
          itemOf(path),
          (terms, context) => favorites.move({ ...requestOf(path), position, ...terms }, context),
          ({ favorite }) => viewOf(favorite),
          ports,
        );
      },
    }),
  ];
}

const requestOf = ({ userId, filmId }: FavoritePath) => ({ user: userId, film: filmId });

function itemOf({ userId, filmId }: FavoritePath): WrittenItem {
  const { table, row } = favoritesRow(userId);
  return { table, row, item: filmId };
}
