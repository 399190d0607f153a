import type { FastifyReply } from 'fastify';
import { defer, map, type Observable, switchMap } from 'rxjs';
import type { CallContext } from '@app/contracts';
import { ALL_FILMS, genreRow } from '@app/films';
import type { PageRequest } from '@app/services';
import type { GatewayPorts } from '../gateway-ports.js';
import { requireAccess } from '../access/policy.js';
import { servedBy } from '../http/consistency-header.js';
import { ANSWER_HEADERS, CONSISTENCY_HEADER, SESSION_TOKEN_HEADER } from '../http/documented-headers.js';
import { type Call, callOf, contextOf } from '../http/request-context.js';
import { defineRoute, type Route } from '../http/route.js';
import { readItem } from '../http/row-item.js';
import { readPage } from '../http/row-page.js';
import { setSessionToken } from '../http/session-token-header.js';
import { servicesFor } from '../services/bound-services.js';
import type { ServiceLayer } from '../services/service-layer.js';
import { FavoritesCount, Film, FilmPath, FilmsPage, FilmsQuery } from './film-view.js';

export function filmsRoutes(ports: GatewayPorts, layer: ServiceLayer): Route[] {
  const { accessPolicy, services, secrets } = ports;
  const common = {
    method: 'GET',
    tag: 'films',
    headers: [SESSION_TOKEN_HEADER, CONSISTENCY_HEADER],
    success: { headers: ANSWER_HEADERS },
  } as const;

  /** Returns the films in the order of `ids`, omitting any that are not in the catalog. */
  const filmsOf = (ids: readonly string[], call: Call, reply: FastifyReply): Observable<FilmsPage> =>
    servicesFor(layer, contextOf(call, layer.ports.clock.monotonicMs()))
      .films(ids)
      .pipe(
        map((found) => {
          for (const film of found) if (film.degraded && film.value === null) throw film.cause;
          setSessionToken(reply, call.session, call.context, secrets);
          return { items: found.flatMap(({ value }) => value ?? []), nextCursor: null };
        }),
      );

  return [
    defineRoute({
      ...common,
      path: 'v1/films',
      operationId: 'listFilms',
      summary: 'Returns a page of the catalog, optionally filtered by genre, ids or title',
      description: 'With `ids` or `search`, film data may be up to a minute old, regardless of `Consistency`.',
      inputs: { query: FilmsQuery },
      output: FilmsPage,
      refusals: [400, 403, 503, 504],
      answer({ query: { genre: named, ids, search, ...page } }, request, reply) {
        const call = callOf(request, 'read', ports);
        return defer(() => {
          if (ids !== undefined) return filmsOf(ids, call, reply);
          const genre = named === undefined ? undefined : layer.catalog.genreIdOf(named);
          if (search !== undefined) {
            return layer.catalog
              .whenRead(call.context.deadlineMs)
              .pipe(switchMap((index) => filmsOf(index.search(search, page.limit, genre), call, reply)));
          }
          const row = genre === undefined ? ALL_FILMS : genreRow(genre);
          const ask = (asked: PageRequest, context: CallContext) =>
            services.films.page({ ...(genre !== undefined && { genre }), ...asked }, context);
          return readPage(row, page, ask, unchanged, call, reply, ports);
        });
      },
    }),
    defineRoute({
      ...common,
      path: 'v1/films/:filmId',
      operationId: 'getFilm',
      summary: 'Returns a film',
      inputs: { path: FilmPath },
      output: Film,
      refusals: [400, 403, 404, 503, 504],
      answer({ path: { filmId } }, request, reply) {
        const call = callOf(request, 'read', ports);
        const ask = (lookup: { readonly films: readonly string[] }, context: CallContext) =>
          services.films.lookup(lookup, context);
        return readItem(ALL_FILMS, filmId, ask, unchanged, 'the catalog has no such film', call, reply, ports);
      },
    }),
    defineRoute({
      ...common,
      path: 'v1/films/:filmId/favorites-count',
      operationId: 'countFavorites',
      summary: 'Returns how many lists contain a film; eventually consistent',
      inputs: { path: FilmPath },
      output: FavoritesCount,
      headers: common.headers.map((header) => ({ ...header, description: 'Validated, but has no effect on a count.' })),
      success: {},
      refusals: [400, 403, 503, 504],
      answer({ path: { filmId } }, request, reply) {
        void reply.header('served-by', servedBy(ports));
        const { context } = callOf(request, 'read', ports);
        return defer(() => {
          requireAccess(accessPolicy, 'read', ALL_FILMS, context);
          return services.favorites
            .count({ film: filmId }, context)
            .pipe(
              map(({ count, coverage, missing }) => ({
                filmId,
                count,
                eventual: true as const,
                coverage,
                missing: missing.map(({ nodes, slots }) => ({ nodes: [...nodes], slots })),
              })),
            );
        });
      },
    }),
  ];
}

const unchanged = (film: Film): Film => film;
