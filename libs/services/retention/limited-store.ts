/**
 * Applies the limits of one list to a store. A row may hold items in excess of the limits, so that most adds evict nothing. Any
 * request whose result such an item could affect first trims the row (F40).
 */
import { catchError, concatMap, isObservable, map, type Observable, of } from 'rxjs';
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
  byPlace,
  type ClearRequest,
  conditionalLevels,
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
import { AgreedTime, type Now } from './agreed-time.js';
import type { KnownLimits, LimitSource } from './limit-source.js';
import { watchWithinLimits } from './limited-watch.js';
import { expiresAtMs, isLimited, isOverruled, type ListLimits, widest } from './limits.js';
import { trim, type Trimmed } from './trim.js';

export type LimitedStore = Pick<ListStore, 'write' | 'writeAll' | 'clear' | 'list' | 'get' | 'watch'>;

type AgedRequest = ListStoreRequest & Pick<WriteRequest, 'ageMs' | 'refreshAtMs'>;

/** An add trims once the excess reaches a quarter of `keepNewest`, or at least this many items. */
const EXCESS_MIN = 32;
/** A list without `keepNewest` is trimmed by an add that would otherwise fail with LIST_FULL. */
const ROW_ITEMS_MAX = 10_000;
const DATED_ROWS_MAX = 1_000;
const DATE_AHEAD_MAX_MS = 1_000;
/** The writes that can overtake a younger change are concurrent with it. */
const CHECKED_AGE_MIN_MS = 1_000;

/** Chooses for each request whether limits apply. If they do, it throws an InvariantViolation unless the engine supports them. */
export function limitedStore(store: LimitedStore, source: LimitSource, clock: Clock): LimitedStore {
  let within: ((limits: KnownLimits) => LimitedStore) | undefined;
  const choose = (limits: KnownLimits, isAdd: boolean): LimitedStore =>
    // Adds already refresh while a limit waits, so that it does not evict the items in use once it takes effect.
    (isAdd ? limits.all.some(isLimited) : limits.all.every(isLimited))
      ? (within ??= storeWithin(store, source, clock))(limits)
      : store;
  const read = <T>(context: CallContext, call: (chosen: LimitedStore) => Observable<T>): Observable<T> => {
    const limits = source.current(false, context);
    return isObservable(limits) ? limits.pipe(concatMap((known) => call(choose(known, false)))) : call(choose(limits, false));
  };
  const write = <T>(
    request: WriteRequest | ClearRequest,
    isAdd: boolean,
    context: CallContext,
    call: (chosen: LimitedStore) => Observable<T>,
  ): Observable<T> => {
    const limits = source.current(true, context);
    if (!isObservable(limits)) return call(choose(limits, isAdd));
    return limits.pipe(
      catchError((error: unknown) => failUnsent(request, error)),
      concatMap((known) => call(choose(known, isAdd))),
    );
  };
  return {
    write: (request, context) => write(request, request.operation.kind === 'add', context, (one) => one.write(request, context)),
    writeAll: (request, context) =>
      write(request, Boolean(request.add?.length), context, (one) => one.writeAll(request, context)),
    clear: (request, context) => write(request, false, context, (one) => one.clear(request, context)),
    get: (request, context) => read(context, (one) => one.get(request, context)),
    list: (request, context) => read(context, (one) => one.list(request, context)),
    watch: (request, context) => read(context, (one) => one.watch(request, context)),
  };
}

function storeWithin(store: LimitedStore, source: LimitSource, clock: Clock): (limits: KnownLimits) => LimitedStore {
  const { retention } = store as ListStore;
  assert(retention !== undefined, 'this store does not support lists with keepNewest or expireAfterMs');
  const time = new AgreedTime(retention, clock);
  const ports = { store, retention, time, clock };
  const lastDates = new Map<string, number>();

  const withTime = <T>(use: (now: Now) => Observable<T>): Observable<T> => time.read().pipe(concatMap(use));

  /** @param total the number of items in the row, if it is known */
  const mayBeExcess = ({ all }: KnownLimits, found: readonly (Item | null)[], { earliestMs }: Now, total = Infinity): boolean =>
    found.some(
      (item) => item !== null && all.every((one) => total > (one.keepNewest ?? Infinity) || expiresAtMs(item, one) <= earliestMs),
    );

  /** Keeps the order of this process's writes to a row within one millisecond. */
  const dateOf = ({ all }: KnownLimits, { row, ageMs = 0, refreshAtMs }: AgedRequest, { latestMs }: Now): number => {
    // The server's own date is trusted, however old it is.
    if (refreshAtMs !== undefined) return Math.min(refreshAtMs, latestMs);
    const halfExpiryMs = Math.min(...all.map((one) => (isOverruled(one, all) ? Infinity : (one.expireAfterMs ?? Infinity) / 2)));
    if (ageMs > 0) return Math.max(1, Math.round(latestMs - Math.min(ageMs, halfExpiryMs)));
    if (all.every(({ keepNewest }) => keepNewest === undefined)) return latestMs;
    const lastMs = lastDates.get(row) ?? 0;
    const dateMs = lastMs >= latestMs && lastMs < latestMs + DATE_AHEAD_MAX_MS ? lastMs + 1 : latestMs;
    if (lastDates.size >= DATED_ROWS_MAX) lastDates.clear();
    lastDates.set(row, dateMs);
    return dateMs;
  };

  /**
   * Trims the row if the write needs that, and emits the fields to override in the write.
   * @param items the items that the write involves, or none if it involves all
   */
  const prepare = (
    limits: KnownLimits,
    request: AgedRequest & (WriteRequest | ClearRequest),
    items: readonly string[],
    context: CallContext,
  ) => {
    const { table, row, seen } = request;
    const { keepNewest = Infinity } = widest(limits.all);
    const trimAbove = Math.min(ROW_ITEMS_MAX, keepNewest + Math.max(EXCESS_MIN, keepNewest / 4));
    const rowRequest = { table, row, seen, level: readLevelOf(request.level), fallback: readLevelOf(request.fallback) };
    // The write keeps the session as it was, so that it can report `tokenAhead` itself.
    const seenAfter = (reply: Trimmed): Uint8Array | undefined => (reply.achieved.tokenAhead ? seen : reply.seen);
    const trimmed$ = trim(ports, limits, rowRequest, context);
    let hidden: readonly Item[] = [];
    const required$ = trimmed$.pipe(
      map((reply) => {
        if (reply.failure !== undefined) throw reply.failure;
        if (reply.isOnlyHidden) hidden = reply.excess;
        if (reply.isOnlyHidden && 'operation' in request && reply.excess.some(({ item }) => needsItem(request, item)))
          throw new TriptychError('ITEM_NOT_FOUND', 'the item is beyond the limits of its list');
        return seenAfter(reply);
      }),
    );
    const ifNeeded = (now: Now): Observable<Uint8Array | undefined> =>
      store.get({ ...rowRequest, items: [...new Set(items)], forLimits: true }, context).pipe(
        concatMap(({ items: found, total, estimatedTotal = total ?? 0 }) => {
          if (mayBeExcess(limits, found, now, total)) return required$;
          return estimatedTotal + found.filter((one) => one === null).length > trimAbove
            ? trimmed$.pipe(map(seenAfter))
            : of(seen);
        }),
      );
    const isWide = items.length === 0 || items.length > ITEMS_AT_ONCE_MAX;
    return (limits.all.every(isLimited) ? (isWide ? required$ : withTime(ifNeeded)) : of(seen)).pipe(
      concatMap((after) =>
        withTime((now) =>
          of({
            seen: after,
            refreshAtMs: dateOf(limits, request, now),
            ...('condition' in request && limits.all.every(isLimited) && conditionWithin(request, hidden)),
          }),
        ),
      ),
      catchError((error: unknown) => failUnsent(request, error)),
    );
  };

  /** Emits the names of the items that an aged write has put beyond the limits. The write has succeeded even if this read fails. */
  const discardedBy = (
    limits: KnownLimits,
    request: AgedRequest,
    { seen }: RowReply,
    context: CallContext,
  ): Observable<Pick<Set<string>, 'has'>> => {
    const { table, row, ageMs = 0 } = request;
    if (ageMs < CHECKED_AGE_MIN_MS || limits.all.some(({ keepNewest }) => keepNewest === undefined)) return of(new Set<string>());
    return trim(ports, limits, { table, row, seen }, context).pipe(
      // A stream of the list may have evicted the item before this read.
      map(({ kept }) => ({ has: (name: string) => !kept.some(({ item }) => item === name) })),
      catchError(() => of(new Set<string>())),
    );
  };

  return (limits) => ({
    write: (request, context) =>
      prepare(
        limits,
        request.condition ? { ...request, ...conditionalLevels(request) } : request,
        itemsOf(request),
        context,
      ).pipe(
        concatMap((overrides) => store.write({ ...request, ...overrides }, context)),
        concatMap((reply) =>
          discardedBy(limits, request, reply, context).pipe(
            map((discarded) => (discarded.has(request.item) ? { ...reply, isDiscarded: true as const } : reply)),
          ),
        ),
      ),
    writeAll: (request, context) =>
      prepare(limits, request, [...(request.add ?? []).map(({ item }) => item), ...(request.remove ?? [])], context).pipe(
        concatMap((overrides) => store.writeAll({ ...request, ...overrides }, context)),
        concatMap((reply) =>
          discardedBy(limits, request, reply, context).pipe(
            map((discarded) => ({
              ...reply,
              results: reply.results.map((one) =>
                'item' in one && one.result !== 'removed' && discarded.has(one.item.item)
                  ? { ...one, isDiscarded: true as const }
                  : one,
              ),
            })),
          ),
        ),
      ),
    clear: (request, context) =>
      prepare(limits, request, [], context).pipe(concatMap(({ seen }) => store.clear({ ...request, seen }, context))),
    get: (request, context) =>
      withTime((now) =>
        store.get({ ...request, forLimits: true }, context).pipe(
          concatMap((reply) => {
            if (!mayBeExcess(limits, reply.items, now, reply.total)) return of(reply);
            return trim(ports, limits, request, context, reply.items).pipe(
              map(({ kept, achieved, seen }) => {
                const byName = new Map(kept.map((one) => [one.item, one]));
                return { items: request.items.map((item) => byName.get(item) ?? null), achieved, seen };
              }),
            );
          }),
        ),
      ),
    list: (request, context) =>
      withTime((now) =>
        store.list({ ...request, withTotal: true, forLimits: true }, context).pipe(
          concatMap((reply) => {
            const { items, more, total = Infinity } = reply;
            const isBeyond = ({ keepNewest = Infinity, expireAfterMs }: ListLimits): boolean =>
              total > keepNewest || (request.withTotal === true && expireAfterMs !== undefined && total > items.length);
            // A caller that reads all pages could miss an item that a write moves first.
            const needsRow = (request.whole && more) || limits.all.every(isBeyond);
            if (!needsRow && !mayBeExcess(limits, items, now, total)) return of(reply);
            return trim(ports, limits, request, context, items).pipe(map((trimmed) => pageOf(trimmed, request, reply)));
          }),
        ),
      ),
    watch: (request, context) => watchWithinLimits({ ...ports, source }, request, context),
  });
}

/** The read behind a write at SESSION needs a quorum, and reads have no level ANY. */
const readLevelOf = (level: ConsistencyLevel | undefined): ConsistencyLevel | undefined =>
  level === 'SESSION' ? 'QUORUM' : level === 'ANY' ? 'ONE' : level;

/** Shows a condition its item as a read does: with the date that counts for the limits, and absent if it is beyond them. */
function conditionWithin({ condition }: WriteRequest, hidden: readonly Item[]): Pick<WriteRequest, 'condition' | 'forLimits'> {
  const isHidden = (found: Item): boolean =>
    hidden.some((one) => one.item === found.item && one.writtenAtMs === found.writtenAtMs);
  return { forLimits: true, condition: condition && ((found) => condition(found && isHidden(found) ? null : found)) };
}

/** Whether a first attempt fails unless the list has this item. */
const needsItem = ({ item, operation, pending }: WriteRequest, name: string): boolean =>
  item === name && !pending && (operation.kind === 'move' || (operation.kind === 'update' && operation.defaults === undefined));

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
