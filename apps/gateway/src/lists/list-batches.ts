/**
 * Serves the batches and clears of favorites and declared lists.
 *
 * Their retry token travels in the bodies of requests and errors, because it is too large for a header. The signature binds it to
 * the caller and the device name, and its contents bind it to the row and the items.
 */
import { catchError, defer, map, type Observable, of } from 'rxjs';
import { BATCH_ITEMS_MAX, TriptychError } from '@app/contracts';
import {
  BATCH_TOKEN_MAX_LENGTH,
  isUncertainBatch,
  openBatchToken,
  type PendingBatch,
  sealBatchToken,
  type SealSecret,
} from '@app/list-store';
import { openFor, ownerOf } from '../access/owners.js';
import { CONSISTENCY_HEADER, SESSION_TOKEN_HEADER } from '../openapi/documented-headers.js';
import type { RequestContext } from '../request/request-context.js';
import type { BatchBody } from './batch-schemas.js';

/** Room for the longest retry token, and for 500 of the longest ids in indented JSON. */
export const BATCH_BODY_MAX_BYTES = BATCH_TOKEN_MAX_LENGTH + 96 * 1024;
/** The number of items that count as one request in the rate limits, because they cost about as much. */
const ITEMS_PER_REQUEST = 10;

/** The fields of `@Operation` that all batch routes share. */
export const BATCH_OPERATION = {
  description:
    'A batch is not atomic. If an error has a `retryToken`, repeat the request with that token in the body. The attempts then ' +
    'take effect only once. The URL must not have a trailing slash or a query.',
  headers: [SESSION_TOKEN_HEADER, CONSISTENCY_HEADER],
  direct: true,
  destructive: true,
  bodyMaxBytes: BATCH_BODY_MAX_BYTES,
  weight: weightOf,
} as const;

export type BatchResponse = { readonly results: readonly object[] } | { readonly removed: number };

/** One user's list. `Add` is an element of the body's `add`. */
export interface BatchTarget<Add, Result> {
  readonly clear: (pending: PendingBatch | undefined) => Observable<{ readonly removed: number }>;
  /** Receives distinct items, and emits a result for each. */
  readonly writeAll: (batch: {
    readonly add: readonly Add[];
    readonly remove: readonly string[];
    readonly pending: PendingBatch | undefined;
  }) => Observable<{ readonly results: readonly Result[] }>;
  readonly idOf: (add: Add) => string;
  readonly viewOf: (result: Result) => object;
  /** Returns the view of the result `absent`. */
  readonly absent: (id: string) => object;
}

/** Cold. Errors: RETRY_TOKEN_INVALID, and those of the target. */
export function writeBatch<Add, Result extends { readonly result: string }>(
  target: BatchTarget<Add, Result>,
  body: BatchBody<Add>,
  context: RequestContext,
  secrets: readonly SealSecret[],
): Observable<BatchResponse> {
  return resume(body, context, secrets, (pending): Observable<BatchResponse> => {
    if (body.clear)
      return target.clear(pending).pipe(
        map(({ removed }) => {
          context.scope.isHeavy ||= removed > ITEMS_PER_REQUEST;
          return { removed };
        }),
      );
    const ids = [...(body.add ?? []).map(target.idOf), ...(body.remove ?? [])];
    // Every successful response has a session token, even if the request has nothing to do.
    context.scope.isSessionNeeded ||= ids.length === 0;
    if (ids.length === 0) return of({ results: [] });
    const add = [...new Map(body.add?.map((one) => [target.idOf(one), one])).values()];
    return target
      .writeAll({ add, remove: [...new Set(body.remove)], pending })
      .pipe(map(({ results }) => ({ results: resultsOf(ids, results, target) })));
  });
}

/**
 * Calls `write` with the batch that the body's token resumes, if any. If the outcome is still unknown afterwards, the error has
 * a `retryToken` detail.
 */
function resume<T>(
  { retryToken, device }: BatchBody<unknown>,
  { scope, principal }: RequestContext,
  secrets: readonly SealSecret[],
  write: (pending: PendingBatch | undefined) => Observable<T>,
): Observable<T> {
  const holder = (owner: string): string => JSON.stringify([owner, device ?? null]);
  return defer(() =>
    write(retryToken ? openFor(scope.owners(), (owner) => openBatchToken(retryToken, holder(owner), secrets)) : undefined),
  ).pipe(
    catchError((cause: unknown) => {
      if (!(cause instanceof TriptychError) || cause.about === 'request') throw cause;
      const newer = isUncertainBatch(cause) ? sealBatchToken(cause.pending, holder(ownerOf(principal)), secrets) : null;
      const token = newer ?? retryToken;
      throw token ? new TriptychError(cause.code, cause.message, { ...cause.details, retryToken: token }, { cause }) : cause;
    }),
  );
}

/**
 * Returns one result for each of `ids`. A repeated item gets the result that a second request would get.
 * @param results one for each distinct item
 */
function resultsOf<Result extends { readonly result: string }>(
  ids: readonly string[],
  results: readonly Result[],
  { viewOf, absent }: Pick<BatchTarget<never, Result>, 'viewOf' | 'absent'>,
): object[] {
  const repeats = new Map<string, object>();
  return ids.map((id) => {
    if (repeats.has(id)) return repeats.get(id)!;
    const one = results[repeats.size]!;
    const view = viewOf(one);
    repeats.set(id, one.result === 'added' ? { ...view, result: 'present' } : one.result === 'removed' ? absent(id) : view);
    return view;
  });
}

/** Returns the number of requests that a body counts as, from 1 to 50. The body has not been validated. */
function weightOf(body: unknown): number {
  const { add, remove } = Object(body) as Record<string, unknown>;
  const count = (Array.isArray(add) ? add.length : 0) + (Array.isArray(remove) ? remove.length : 0);
  return Math.max(1, Math.ceil(Math.min(count, BATCH_ITEMS_MAX) / ITEMS_PER_REQUEST));
}
