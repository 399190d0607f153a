/** The REST routes of bookmarks and ratings, which differ only in names and schemas. */
import { z } from 'zod';
import { type FilmMarks, type MarkKind, marksRow } from '@app/services';
import { FilmsDegraded, Include, includeFilmsOfPage, type WithFilm } from '../films/include-films.js';
import type { GatewayPorts } from '../gateway-ports.js';
import { ANSWER_HEADERS, CONSISTENCY_HEADER, RETRY_TOKEN_HEADER, SESSION_TOKEN_HEADER } from '../http/documented-headers.js';
import { callOf } from '../http/request-context.js';
import { defineRoute, type Route } from '../http/route.js';
import { readItem } from '../http/row-item.js';
import { readPage } from '../http/row-page.js';
import { answerWrite } from '../http/row-write.js';
import { Id, NextCursor, Page } from '../http/schemas.js';
import type { ServiceLayer } from '../services/service-layer.js';

/**
 * Describes one kind of mark: bookmarks or ratings. `Mark` is the service's type, `Body` is the request body, and `View` is the
 * response body.
 */
export interface MarkDescription<Mark, Body, View extends WithFilm> {
  readonly kind: MarkKind<Mark>;
  readonly singular: string;
  readonly service: FilmMarks<Mark, number>;
  readonly body: z.ZodType<Body>;
  readonly valueOf: (body: Body) => number;
  readonly view: z.ZodType<View>;
  readonly viewOf: (mark: Mark) => View;
}

const MarksQuery = Page.extend({ include: Include });
const UserPath = z.strictObject({ userId: Id });
const MarkPath = z.strictObject({ userId: Id, filmId: Id });
type MarkPath = z.output<typeof MarkPath>;

export function marksRoutes<Mark, Body, View extends WithFilm>(
  described: MarkDescription<Mark, Body, View>,
  ports: GatewayPorts,
  layer: ServiceLayer,
): Route[] {
  const { kind, singular, service, body: BodySchema, valueOf, view, viewOf } = described;
  const page = z
    .strictObject({ items: z.array(view), nextCursor: NextCursor, degraded: FilmsDegraded })
    .meta({ id: `${capital(kind.table)}Page` });
  const itemOf = ({ userId, filmId }: MarkPath) => ({ ...marksRow(kind, userId), item: filmId });
  const requestOf = ({ userId, filmId }: MarkPath) => ({ user: userId, film: filmId });

  const common = { tag: kind.table, headers: [SESSION_TOKEN_HEADER, CONSISTENCY_HEADER], success: { headers: ANSWER_HEADERS } };
  const ofOne = { ...common, path: `v1/users/:userId/${kind.table}/:filmId` };
  const ofWrite = { ...ofOne, headers: [...common.headers, RETRY_TOKEN_HEADER] };
  return [
    defineRoute({
      ...common,
      method: 'GET',
      path: `v1/users/:userId/${kind.table}`,
      operationId: `list${capital(kind.table)}`,
      summary: `Returns a page of the user's ${kind.table}, ${kind.latestLast ? 'ordered by when each was last set' : 'ordered by when each film was first marked'}`,
      inputs: { path: UserPath, query: MarksQuery },
      output: page,
      refusals: [400, 403, 503, 504],
      answer({ path: { userId }, query: { include, ...query } }, request, reply) {
        const call = callOf(request, 'read', ports);
        const page$ = readPage(
          marksRow(kind, userId),
          query,
          (asked, context) => service.page({ user: userId, ...asked }, context),
          viewOf,
          call,
          reply,
          ports,
        );
        return include === undefined ? page$ : includeFilmsOfPage(page$, layer, call);
      },
    }),
    defineRoute({
      ...ofOne,
      method: 'GET',
      operationId: `get${capital(singular)}`,
      summary: `Returns the ${singular} of a film`,
      inputs: { path: MarkPath },
      output: view,
      refusals: [400, 403, 404, 503, 504],
      answer({ path: { userId, filmId } }, request, reply) {
        const call = callOf(request, 'read', ports);
        const ask = (lookup: { readonly films: readonly string[] }, context: typeof call.context) =>
          service.lookup({ user: userId, ...lookup }, context);
        return readItem(marksRow(kind, userId), filmId, ask, viewOf, `this film has no ${singular}`, call, reply, ports);
      },
    }),
    defineRoute({
      ...ofWrite,
      method: 'PUT',
      operationId: `set${capital(singular)}`,
      summary: `Sets or replaces the ${singular} of a film; the last write wins`,
      inputs: { path: MarkPath, body: BodySchema },
      output: view,
      refusals: [400, 403, 409, 413, 415, 503, 504],
      answer({ path, body }, request, reply) {
        const value = valueOf(body);
        return answerWrite(
          request,
          reply,
          itemOf(path),
          (terms, context) => service.set({ ...requestOf(path), value, ...terms }, context),
          ({ mark }) => viewOf(mark),
          ports,
        );
      },
    }),
    defineRoute({
      ...ofWrite,
      method: 'DELETE',
      operationId: `remove${capital(singular)}`,
      summary: `Removes the ${singular} of a film; succeeds if there is none`,
      inputs: { path: MarkPath },
      output: null,
      refusals: [400, 403, 503, 504],
      answer({ path }, request, reply) {
        return answerWrite(
          request,
          reply,
          itemOf(path),
          (terms, context) => service.remove({ ...requestOf(path), ...terms }, context),
          () => null,
          ports,
        );
      },
    }),
  ];
}

const capital = (word: string): string => word.charAt(0).toUpperCase() + word.slice(1);
