/**
 * Applies the limits of one list to a store. A row may hold items in excess of the limits, so that most adds evict nothing. Any
 * request whose result such an item could affect first trims the row (F40).
 */
import { catchError, concatMap, map, type Observable, of } from 'rxjs';
import {
  assert,
  type CallContext,
  type ConsistencyLevel,
  type Item,
  ITEMS_AT_ONCE_MAX,
  type ListRequest,
  TriptychError,
} from '@app/contracts';
import {
  type ClearRequest,
  type ListReply,
  type ListStore,
  type ListStoreRequest,
  type RowReply,
  sameOperation,
  UncertainBatch,
  UncertainWrite,
  type WriteRequest,
} from '@app/list-store';
import type { Clock } from '@app/time';
import { AgreedTime } from './agreed-time.js';
import { watchWithinLimits } from './limited-watch.js';
import { byPlace, expiresAtMs, type ListLimits } from './limits.js';
import { trim, type Trimmed } from './trim.js';

export type LimitedStore = Pick<ListStore, 'write' | 'writeAll' | 'clear' | 'list' | 'get' | 'watch'>;

type AgedRequest = ListStoreRequest & Pick<WriteRequest, 'ageMs'>;

/** An add trims once the excess reaches a quarter of `keepNewest`, or at least this many items. */
const EXCESS_MIN = 32;
/** A list without `keepNewest` is trimmed by an add that would otherwise fail with LIST_FULL. */
const ROW_ITEMS_MAX = 10_000;
const DATED_ROWS_MAX = 1_000;
const DATE_AHEAD_MAX_MS = 1_000;
/** The writes that can overtake a younger change are concurrent with it. */
const CHECKED_AGE_MIN_MS = 1_000;

/** @throws InvariantViolation if the engine does not support limits */
export function limitedStore(store: LimitedStore, limits: ListLimits, clock: Clock): LimitedStore {
  const { retention } = store as ListStore;
  assert(retention !== undefined, 'this store does not support lists with keepNewest or expireAfterMs');
  const time = new AgreedTime(retention, clock);
  const ports = { store, retention, limits, time, clock };
  const { keepNewest = Infinity, expireAfterMs = Infinity } = limits;
  const trimAbove = Math.min(ROW_ITEMS_MAX, keepNewest + Math.max(EXCESS_MIN, keepNewest / 4));
  const lastDates = new Map<string, number>();

  const withTime = <T>(use: (nowMs: number) => Observable<T>): Observable<T> => time.now().pipe(concatMap(use));

  /** @param total the number of items in the row, if it is known */
  const mayBeExcess = (found: readonly (Item | null)[], nowMs: number, total = Infinity): boolean =>
    found.some((item) => item !== null && (total > keepNewest || expiresAtMs(item, limits) <= nowMs));

  /** Keeps the order of this process's writes to a row within one millisecond. */
  const dateOf = ({ row, ageMs = 0 }: AgedRequest, nowMs: number): number => {
    if (ageMs > 0) return Math.max(1, Math.round(nowMs - Math.min(ageMs, expireAfterMs / 2)));
    if (keepNewest === Infinity) return nowMs;
    const dateMs = Math.min(Math.max(nowMs, (lastDates.get(row) ?? 0) + 1), nowMs + DATE_AHEAD_MAX_MS);
    if (lastDates.size >= DATED_ROWS_MAX) lastDates.clear();
    lastDates.set(row, dateMs);
    return dateMs;
  };

  /**
   * Trims the row if the write needs that, and emits the fields to override in the write.
   * @param items the items that the write involves, or none if it involves all
   */
  const prepare = (request: AgedRequest, items: readonly string[], context: CallContext) => {
    const { table, row, seen } = request;
    const rowRequest = { table, row, seen, level: readLevelOf(request.level), fallback: readLevelOf(request.fallback) };
    // The write keeps the session as it was, so that it can report `tokenAhead` itself.
    const seenAfter = (reply: Trimmed): Uint8Array | undefined => (reply.achieved.tokenAhead ? seen : reply.seen);
    const trimmed$ = trim(ports, rowRequest, context);
    const required$ = trimmed$.pipe(
      map((reply) => {
        if (reply.failure !== undefined) throw reply.failure;
        return seenAfter(reply);
      }),
    );
    const ifNeeded = (nowMs: number): Observable<Uint8Array | undefined> =>
      store.get({ ...rowRequest, items: [...new Set(items)], forLimits: true }, context).pipe(
        concatMap(({ items: found, total, estimatedTotal = total ?? 0 }) => {
          if (mayBeExcess(found, nowMs, total)) return required$;
          return estimatedTotal + found.filter((one) => one === null).length > trimAbove
            ? trimmed$.pipe(map(seenAfter))
            : of(seen);
        }),
      );
    return (items.length === 0 || items.length > ITEMS_AT_ONCE_MAX ? required$ : withTime(ifNeeded)).pipe(
      concatMap((after) => withTime((nowMs) => of({ seen: after, refreshAtMs: dateOf(request, nowMs) }))),
    );
  };

  /** Emits the names of the items that an aged write has put beyond the limits. The write has succeeded even if this read fails. */
  const discardedBy = (
    { table, row, ageMs = 0 }: AgedRequest,
    { seen }: RowReply,
    context: CallContext,
  ): Observable<Set<string>> =>
    keepNewest === Infinity || ageMs < CHECKED_AGE_MIN_MS
      ? of(new Set<string>())
      : trim(ports, { table, row, seen }, context).pipe(
          map(({ excess }) => new Set(excess.map(({ item }) => item))),
          catchError(() => of(new Set<string>())),
        );

  return {
    write: (request, context) =>
      prepare(request, itemsOf(request), context).pipe(
        catchError((error: unknown) => failUnsent(request, error)),
        concatMap((overrides) => store.write({ ...request, ...overrides }, context)),
        concatMap((reply) =>
          discardedBy(request, reply, context).pipe(
            map((discarded) => (discarded.has(request.item) ? { ...reply, isDiscarded: true as const } : reply)),
          ),
        ),
      ),
    writeAll: (request, context) =>
      prepare(request, [...(request.add ?? []).map(({ item }) => item), ...(request.remove ?? [])], context).pipe(
        catchError((error: unknown) => failUnsent(request, error)),
        concatMap((overrides) => store.writeAll({ ...request, ...overrides }, context)),
        concatMap((reply) =>
          discardedBy(request, reply, context).pipe(
            map((discarded) => ({
              ...reply,
              results: reply.results.map((one) =>
                'item' in one && discarded.has(one.item.item) ? { ...one, isDiscarded: true as const } : one,
              ),
            })),
          ),
        ),
      ),
    clear: (request, context) =>
      prepare(request, [], context).pipe(
        catchError((error: unknown) => failUnsent(request, error)),
        concatMap(({ seen }) => store.clear({ ...request, seen }, context)),
      ),
    get: (request, context) =>
      withTime((nowMs) =>
        store.get({ ...request, forLimits: true }, context).pipe(
          concatMap((reply) => {
            if (!mayBeExcess(reply.items, nowMs, reply.total)) return of(reply);
            return trim(ports, request, context).pipe(
              map(({ kept, achieved, seen }) => {
                const byName = new Map(kept.map((one) => [one.item, one]));
                return { items: request.items.map((item) => byName.get(item) ?? null), achieved, seen };
              }),
            );
          }),
        ),
      ),
    list: (request, context) =>
      withTime((nowMs) =>
        store.list({ ...request, withTotal: true, forLimits: true }, context).pipe(
          concatMap((reply) => {
            const { items, total = Infinity } = reply;
            const mayCountExpired = request.withTotal && limits.expireAfterMs !== undefined && total > items.length;
            if (total <= keepNewest && !mayCountExpired && !mayBeExcess(items, nowMs, total)) return of(reply);
            return trim(ports, request, context).pipe(map((trimmed) => pageOf(trimmed, request, reply)));
          }),
        ),
      ),
    watch: (request, context) => watchWithinLimits(ports, request, context),
  };
}

/** The read behind a write at SESSION needs a quorum, and reads have no level ANY. */
const readLevelOf = (level: ConsistencyLevel | undefined): ConsistencyLevel | undefined =>
  level === 'SESSION' ? 'QUORUM' : level === 'ANY' ? 'ONE' : level;

function itemsOf({ item, operation }: WriteRequest): string[] {
  const placement = operation.kind === 'remove' ? undefined : operation.placement;
  return typeof placement === 'object' ? [item, 'before' in placement ? placement.before : placement.after] : [item];
}

/** @param stored the same page without limits. It shows where the page starts, even if the cursor is from another engine. */
function pageOf({ kept, achieved, seen }: Trimmed, { after, before, limit, whole }: ListRequest, stored: ListReply): ListReply {
  const [first] = stored.items;
  const direction = stored.fromEnd ? -1 : 1;
  const isLeft = (item: Item): boolean =>
    (after ?? before) === undefined || (first !== undefined && direction * byPlace(item, first) >= 0);
  const left = (stored.fromEnd ? kept.toReversed() : kept).filter(isLeft);
  const items = whole ? left : left.slice(0, limit);
  return { ...stored, items, more: items.length < left.length, total: kept.length, achieved, seen };
}

/** This attempt has not been sent, whatever became of an eviction. The outcome of an earlier attempt remains unknown. */
function failUnsent(request: WriteRequest | ClearRequest, cause: unknown): never {
  if (!(cause instanceof TriptychError)) throw cause;
  const { message, details } = cause;
  if (cause.about === 'request') throw cause;
  if (!('operation' in request)) {
    if (request.pending)
      throw new UncertainBatch('STORE_WRITE_UNCERTAIN', message, details, request.pending, request.seen, { cause });
  } else if (request.pending && sameOperation(request.pending.operation, request.operation))
    throw new UncertainWrite('STORE_WRITE_UNCERTAIN', message, details, request.pending, request.seen, { cause });
  throw cause.applied === 'no' ? cause : new TriptychError('STORE_QUORUM_UNAVAILABLE', message, details, { cause });
}
