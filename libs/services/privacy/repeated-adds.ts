/**
 * An add writes nothing if the list already has the item. If that item is left over from an interrupted erasure, a sweep would
 * remove it, and with it the acknowledged add. Such an add is therefore repeated after the old item has been removed.
 *
 * This is best-effort, because a failed erasure, like a failed clear, may take effect at any later time.
 */
import { catchError, concatMap, from, map, type Observable, of, throwError, toArray } from 'rxjs';
import { deferThen } from '@app/circuit';
import { type CallContext, type Item, type RowKey, TriptychError } from '@app/contracts';
import { requireValues, type WriteAllReply, type WriteAllRequest, type WriteReply, type WriteRequest } from '@app/list-store';
import { removeErased } from './dated-sweep.js';
import { erasedAt, openErasures } from './erasure-records.js';
import { clearErased } from './sweep.js';
import { enginesOf, type UserStores } from './user-stores.js';
import { subjectOfRow } from './subjects.js';

/** A reply does not say whether its item is new, so a recent item counts as new. The margin keeps skew from slowing every add. */
const NEW_FOR_MS = 1_000;

/** Performs an add that has no explicit date. `nowMs` is in ms since 1970. */
export function addItem(stores: UserStores, request: WriteRequest, context: CallContext, nowMs: number): Observable<WriteReply> {
  return deferThen(
    () => stores.store.write(request, context),
    (reply) => {
      if (reply.item === null || reply.item.writtenAtMs > nowMs - NEW_FOR_MS || !isGuaranteed(reply)) return of(reply);
      // The first write has passed the condition.
      const { condition: _, ...again } = request;
      return sweepIfErased(stores, request, [reply.item], context).pipe(
        catchError(uncertain),
        concatMap((old) => (old.length === 0 ? of(reply) : stores.store.write({ ...again, seen: reply.seen }, context))),
      );
    },
  );
}

/** Repeats those adds of a finished batch that found an item from before an erasure, and emits the combined reply. */
export function completeBatch(
  stores: UserStores,
  request: WriteAllRequest,
  reply: WriteAllReply,
  context: CallContext,
): Observable<WriteAllReply> {
  const present = reply.results.flatMap((one) => (one.result === 'present' ? [one.item] : []));
  if (present.length === 0 || !isGuaranteed(reply)) return of(reply);
  const { table, row, level, fallback, refreshAtMs, add: all = [] } = request;
  return sweepIfErased(stores, request, present, context).pipe(
    concatMap((old) => {
      if (old.length === 0) return of(reply);
      requireValues(request);
      const names = new Set(old.map(({ item }) => item));
      const add = all.filter(({ item }) => names.has(item));
      return stores.store.writeAll({ table, row, level, fallback, refreshAtMs, add, seen: reply.seen }, context).pipe(
        map((again) => {
          const repeated = new Map(add.map((one, at) => [one, again.results[at]!]));
          return { ...again, results: reply.results.map((result, at) => repeated.get(all[at]!) ?? result) };
        }),
      );
    }),
    catchError(uncertain),
  );
}

/**
 * Emits the given items that are dated before the user's erasure, after it has swept them at QUORUM. An erasure without bases must
 * leave the other items alone, because another region may have imported them since, and only the sweep checks every region.
 */
function sweepIfErased(stores: UserStores, key: RowKey, items: readonly Item[], context: CallContext): Observable<Item[]> {
  const user = subjectOfRow(key);
  if (user === null) return of([]);
  const next = (): CallContext => context;
  const remove = (old: readonly Item[]) =>
    openErasures(stores.store, next, user).pipe(
      concatMap((open) => open),
      concatMap((erasure) =>
        erasure.bases !== undefined
          ? clearErased(stores, erasure, key, 'QUORUM', next)
          : from(enginesOf(stores)).pipe(
              concatMap((engine) => removeErased(stores, engine, erasure, { key, items: old, level: 'QUORUM' }, next)),
            ),
      ),
      toArray(),
    );
  return erasedAt(stores.store, user, next, { level: 'QUORUM', fallback: 'ONE' }).pipe(
    map((erasedAtMs) => items.filter(({ writtenAtMs }) => writtenAtMs < (erasedAtMs ?? 0))),
    concatMap((old) => (old.length === 0 ? of(old) : remove(old).pipe(map(() => old)))),
  );
}

const isGuaranteed = ({ achieved: { level } }: WriteReply | WriteAllReply): boolean => level !== 'ONE' && level !== 'ANY';

/** Reports an uncertain outcome, because the request has already been sent. Drops the `pending` of any inner write. */
const uncertain = (cause: unknown): Observable<never> =>
  throwError(() =>
    cause instanceof TriptychError ? new TriptychError('STORE_WRITE_UNCERTAIN', cause.message, cause.details, { cause }) : cause,
  );
