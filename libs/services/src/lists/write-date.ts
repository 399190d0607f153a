/**
 * Gives a write its `date`, through the fields with which the offline queue's delayed changes reach the store. The write is a refresh
 * at that date, so it makes no item older (F38). Like an import, it first reads its items, and skips those that have a later date.
 * Its age lets the store reject it if its owner has been erased since.
 */
import { catchError, concatMap, forkJoin, map, type Observable, of, range, toArray } from 'rxjs';
import { z } from 'zod';
import { type CallContext, type Item, ITEMS_AT_ONCE_MAX, KEEP_DATE, TriptychError } from '@app/contracts';
import {
  batchItems,
  conditionalLevels,
  conditionFailed,
  type GetReply,
  isUncertainBatch,
  type ListStoreRequest,
  pendingBatch,
  REQUEST_HASH_BYTES,
  resumedState,
  sameOperation,
  UncertainBatch,
  type WriteAllReply,
  type WriteAllRequest,
} from '@app/list-store';
import type { RowStore } from './list-calls.js';

type Dated = { readonly date?: string | undefined };
type DatedRequest = Dated & { readonly upsert?: unknown; readonly add?: readonly Dated[] };

export interface DatingTime {
  /** This process's clock, by which the store turns an age back into a date. */
  readonly wallMs: () => number;
  /** Emits the time for which a date in the future counts. */
  readonly now: () => Observable<number>;
}

/** Marks an implementation that honors `date`. */
export const DATES_WRITES = Symbol.for('triptych.dates-writes');

const IsoDate = z.iso.datetime({ offset: true });

const DATED_METHODS = new Set(['add', 'set', 'update', 'writeAll']);

const hasDate = ({ date, add }: DatedRequest): boolean =>
  date !== undefined || add?.some((one) => one.date !== undefined) === true;

export const isDated = (method: string, request: DatedRequest): boolean => DATED_METHODS.has(method) && hasDate(request);

/** Rejects a dated write to a custom implementation, which would ignore the date. @throws TriptychError REQUEST_INVALID */
export function requireDating(request: unknown, implementation: object): void {
  if (!(DATES_WRITES in implementation) && hasDate(Object(request)))
    throw invalid('only a list that ListsModule stores accepts it');
}

/**
 * Returns a store that dates the write of this request.
 * @throws TriptychError REQUEST_INVALID
 */
export function datingStore(store: RowStore, method: string, { date, upsert, add }: DatedRequest, time: DatingTime): RowStore {
  if (date === undefined) {
    if (add!.some((one) => one.date === undefined)) throw invalid('every item of a batch needs one, or none');
    const datesMs = add!.map((one) => dateMsOf(one.date!));
    return { ...store, writeAll: (request, context) => writeAllDated(store, request, datesMs, time, context) };
  }
  if (method === 'writeAll') throw invalid('give it for each item of a batch');
  if (date === 'keep') {
    if (method !== 'update' || upsert) throw invalid('only an update without upsert can keep it');
    return { ...store, write: (request, context) => store.write({ ...request, refreshAtMs: KEEP_DATE }, context) };
  }
  const dateMs = dateMsOf(date);
  return {
    ...store,
    write(request, context) {
      const { item, operation, pending, condition } = request;
      const write = (): ReturnType<RowStore['write']> =>
        time.now().pipe(concatMap((nowMs) => store.write({ ...request, ...datingOf([dateMs], nowMs, time) }, context)));
      if (pending && sameOperation(pending.operation, operation)) return write();
      return read(store, request, [item], context).pipe(
        concatMap(({ items: [found], achieved, seen }) => {
          if (!isNewer(found, dateMs)) return write();
          if (condition?.(found!) === false) throw conditionFailed(item);
          return of({ item: found!, achieved, seen });
        }),
      );
    },
  };
}

/**
 * A retry has the whole request, so the `pending` of the items that were written is wrapped in one for that. The wrapper begins with
 * a bit for each add that was skipped, because a retry must pass the same items to the store, however the list has changed since.
 */
function writeAllDated(
  store: RowStore,
  request: WriteAllRequest,
  datesMs: readonly number[],
  time: DatingTime,
  context: CallContext,
): Observable<WriteAllReply> {
  const { add = [], remove = [] } = request;
  const names = batchItems(request).slice(0, add.length);
  const state = resumedState(request);
  const skipped = Buffer.alloc(Math.ceil(add.length / 8), state);
  const isSkipped = (at: number): boolean => (skipped[at >> 3]! & (1 << (at % 8))) !== 0;
  const inner = state?.subarray(skipped.length);
  const pending = inner && { requestHash: inner.subarray(0, REQUEST_HASH_BYTES), state: inner.subarray(REQUEST_HASH_BYTES) };
  return forkJoin([read(store, request, names, context), time.now()]).pipe(
    concatMap(([{ items, achieved, seen }, nowMs]) => {
      if (!pending) for (const at of add.keys()) if (isNewer(items[at], datesMs[at]!)) skipped[at >> 3]! |= 1 << (at % 8);
      const left = add.flatMap((one, at) => (isSkipped(at) ? [] : { ...one, writtenAtMs: Math.min(datesMs[at]!, nowMs) }));
      const written$: Observable<WriteAllReply> =
        left.length + remove.length === 0
          ? of({ results: [], achieved, seen })
          : store.writeAll({ ...request, ...datingOf(datesMs, nowMs, time), add: left, pending }, context);
      return written$.pipe(
        map((reply) => {
          const rest = reply.results.values();
          const added = add.map(({ item }, at) => (isSkipped(at) ? skippedResult(item, items[at]) : rest.next().value!));
          return { ...reply, results: [...added, ...rest] };
        }),
      );
    }),
    catchError((cause: unknown) => {
      // The outcome of an earlier attempt remains unknown, unless the request itself is at fault.
      const open = isUncertainBatch(cause) ? cause.pending : (cause as TriptychError).about !== 'request' && pending;
      if (!open || !(cause instanceof TriptychError)) throw cause;
      const whole = pendingBatch(request, Buffer.concat([skipped, open.requestHash, open.state]));
      const code = cause.code === 'DEADLINE_EXCEEDED' ? cause.code : 'STORE_WRITE_UNCERTAIN';
      throw new UncertainBatch(code, cause.message, cause.details, whole, (cause as UncertainBatch).seen ?? request.seen, {
        cause,
      });
    }),
  );
}

function skippedResult(item: string, found: Item | null | undefined): WriteAllReply['results'][number] {
  if (found) return { result: 'present', item: found };
  const error = new TriptychError('RETRY_TOKEN_INVALID', `${item} had a later date, and has left the list since`, { item });
  return { result: 'rejected', error };
}

/** Reads at a quorum or above, because a single replica may lack the newer item. */
function read(store: RowStore, request: ListStoreRequest, names: readonly string[], context: CallContext): Observable<GetReply> {
  const row = { table: request.table, row: request.row, seen: request.seen, ...conditionalLevels(request) };
  return range(Math.ceil(names.length / ITEMS_AT_ONCE_MAX)).pipe(
    concatMap((at) => store.get({ ...row, items: names.slice(at * ITEMS_AT_ONCE_MAX, (at + 1) * ITEMS_AT_ONCE_MAX) }, context)),
    toArray(),
    map((replies) => ({ ...replies.at(-1)!, items: replies.flatMap(({ items }) => items) })),
  );
}

const isNewer = (found: Item | null | undefined, dateMs: number): boolean => (found?.writtenAtMs ?? 0) > dateMs;

/** A date in the future counts as now. */
const datingOf = (datesMs: readonly number[], nowMs: number, { wallMs }: DatingTime) => ({
  refreshAtMs: Math.min(Math.max(...datesMs), nowMs),
  ageMs: Math.max(0, Math.floor(wallMs()) - Math.min(...datesMs)),
});

function dateMsOf(date: string): number {
  const dateMs = IsoDate.safeParse(date).success ? Date.parse(date) : NaN;
  if (dateMs > 0) return dateMs;
  throw invalid('must be a time after 1970 in ISO 8601, such as 2027-01-08T14:00:00Z');
}

const invalid = (problem: string): TriptychError => new TriptychError('REQUEST_INVALID', `date: ${problem}`);
