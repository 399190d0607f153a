/** Serves the batches and clears of a list. The request's scope handles their retry tokens (retried-writes.ts). */
import { map, type Observable, of } from 'rxjs';
import { BATCH_ITEMS_MAX } from '@app/contracts';
import { BATCH_TOKEN_MAX_LENGTH } from '@app/list-store';
import type { ListCalls, PlaceholderNames, ResultOf, WithItem } from '@app/services';
import { CONSISTENCY_HEADER, SESSION_TOKEN_HEADER } from '../openapi/documented-headers.js';
import type { RequestContext } from '../request/request-context.js';
import type { BatchBody } from './batch-schemas.js';
import { idFieldOf, type ListRoutes, type WithId } from './list-routes.js';
import { ageIn } from './write-age.js';

/** Room for the longest retry token, and for 500 of the longest ids in indented JSON. */
export const BATCH_BODY_MAX_BYTES = BATCH_TOKEN_MAX_LENGTH + 96 * 1024;
/** The number of items that count as one request in the rate limits, because they cost about as much. */
const ITEMS_PER_REQUEST = 10;

/** The fields of every kind of result. */
type FlatResult = Pick<ResultOf<WithItem>, 'result'> & Partial<Record<PlaceholderNames['entry'], WithItem> & { error: object }>;

/** The fields of `@Operation` that all batch routes share. */
export const BATCH_OPERATION = {
  description:
    'A batch is not atomic. If an error has a `retryToken`, repeat the request with that token in the body. The attempts then ' +
    'take effect only once. The URL must not have a trailing slash or a query.',
  headers: [SESSION_TOKEN_HEADER, CONSISTENCY_HEADER],
  destructive: true,
  refusals: [409],
  takesAge: true,
  bodyMaxBytes: BATCH_BODY_MAX_BYTES,
  weight: weightOf,
} as const;

/** Cold. Errors: RETRY_TOKEN_INVALID, and those of the list. */
export function writeBatch(
  routes: ListRoutes,
  list: ListCalls<WithItem>,
  user: string,
  body: BatchBody<WithId | string>,
  context: RequestContext,
): Observable<object> {
  if (body.clear)
    return list.clear({ user }, context).pipe(
      map(({ removed }) => {
        context.scope.isHeavy ||= removed > ITEMS_PER_REQUEST;
        return { removed };
      }),
    );
  const idOf = (add: WithId | string): string => (typeof add === 'string' ? add : add[idFieldOf(routes)]);
  const ids = [...(body.add ?? []).map(idOf), ...(body.remove ?? [])];
  // Every successful response has a session token, even if the request has nothing to do.
  context.scope.isSessionNeeded ||= ids.length === 0;
  if (ids.length === 0) return of({ results: [] });
  const add = [...new Map(body.add?.map((one) => [idOf(one), one])).values()];
  return list
    .writeAll({ user, ...routes.batchOf!({ ...body, add }), remove: [...new Set(body.remove)], ...ageIn(context) }, context)
    .pipe(map(({ results }) => ({ results: resultsOf(routes, ids, results) })));
}

/**
 * Returns one result for each of `ids`. A repeated item gets the result that a second request would get.
 * @param results one for each distinct item
 */
function resultsOf(routes: ListRoutes, ids: readonly string[], results: readonly FlatResult[]): object[] {
  const { names, viewOf } = routes;
  const repeats = new Map<string, object>();
  return ids.map((id) => {
    if (repeats.has(id)) return repeats.get(id)!;
    const { result, error, [names.entry]: entry } = results[repeats.size]!;
    const absent = { [idFieldOf(routes)]: id, result: 'absent' };
    const view = { ...absent, result, ...(error && { error }), ...(entry && { [names.entry]: viewOf(entry) }) };
    repeats.set(id, result === 'added' ? { ...view, result: 'present' } : result === 'removed' ? absent : view);
    return view;
  });
}

/** Returns the number of requests that a body counts as, from 1 to 50. The body has not been validated. */
function weightOf(body: unknown): number {
  const { add, remove } = Object(body) as Record<string, unknown>;
  const count = (Array.isArray(add) ? add.length : 0) + (Array.isArray(remove) ? remove.length : 0);
  return Math.max(1, Math.ceil(Math.min(count, BATCH_ITEMS_MAX) / ITEMS_PER_REQUEST));
}
