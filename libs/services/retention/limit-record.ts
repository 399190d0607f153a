/**
 * The record of the limits with which each list has been declared (F41). It is one row of the system table, with an item
 * `TABLE.LIST.OWNER.LIMITS` for each. Processes only add items, so concurrent declarations cannot overwrite each other.
 */
import { concatMap, defer, forkJoin, from, map, type Observable, toArray } from 'rxjs';
import {
  type CallContext,
  declaredListOf,
  type Item,
  LIMIT_RENEW_MS,
  LIMIT_WITHDRAWN_AFTER_MS,
  LIST_DECLARATIONS,
  LIST_LIMITS,
  type RowKey,
  sharedListOf,
} from '@app/contracts';
import { type HintingStore, type ListStore, readList } from '@app/list-store';
import { noticedLimits, noticeOf, withNotice } from './limit-notices.js';
import { isLimited, isOverruled, limitsProblem, type ListLimits, sameLimits } from './limits.js';

/** The limits of each list, by the list's id. */
export type LimitsByList = ReadonlyMap<string, readonly ListLimits[]>;
export type RecordStore = HintingStore<'list' | 'get' | 'write'>;
type NextContext = () => CallContext;

/** Returns `TABLE.LIST.OWNER`, or null unless the row belongs to a declared list. */
export function listIdOf(key: RowKey): string | null {
  const [ofUser, ofGroup] = [declaredListOf(key), sharedListOf(key)];
  return ofUser ? `${key.table}.${ofUser.list}.user` : ofGroup && `${key.table}.${ofGroup.list}.group`;
}

/** Returns the id of the list of an item of the record, or of a declaration. */
const listOfItem = ({ item }: Item): string => item.slice(0, item.lastIndexOf('.'));

const itemOf = (list: string, { keepNewest, expireAfterMs }: ListLimits): string =>
  `${list}.${keepNewest ?? 'all'}-${expireAfterMs ?? 'ever'}`;

/** An application can record any name, and one that cannot be read keeps everything. */
function limitsOfItem({ item }: Item): ListLimits {
  const [, count, ms] = /\.(?:all|(\d+))-(?:ever|(\d+))$/.exec(item) ?? [];
  const limits = { ...(count && { keepNewest: Number(count) }), ...(ms && { expireAfterMs: Number(ms) }) };
  return limitsProblem(limits) === null ? limits : {};
}

export const recordedIn = (record: readonly Item[]): LimitsByList =>
  new Map(Array.from(Map.groupBy(record, listOfItem), ([list, items]) => [list, items.map(limitsOfItem)]));

/** Whether any process has renewed a limit recently. One renewal serves all, and each write makes every process read the record. */
export const isRenewedIn = (record: readonly Item[], list: string, limits: ListLimits, nowMs: number): boolean =>
  record.some(({ item, writtenAtMs }) => item === itemOf(list, limits) && Math.abs(nowMs - writtenAtMs) < LIMIT_RENEW_MS);

export const distinct = (all: readonly ListLimits[]): ListLimits[] =>
  all.filter((limits, at) => all.findIndex((other) => sameLimits(other, limits)) === at);

/** Returns the limits of all lists, including those that only processes of 0.4.0 have declared. */
export function limitsIn(record: readonly Item[], declarations: readonly Item[], nowMs: number): LimitsByList {
  const all = new Map(recordedIn(record));
  for (const [list, items] of Map.groupBy(declarations, listOfItem)) {
    const recorded = all.get(list) ?? [];
    all.set(list, distinct([...recorded, ...noticedLimits(items, recorded, nowMs)]));
  }
  return all;
}

/** Returns undefined if no limit is in force for the row's list. */
export function limitsOfRow(lists: LimitsByList, key: RowKey): readonly ListLimits[] | undefined {
  const all = lists.get(listIdOf(key) ?? '');
  return all?.every(isLimited) ? all : undefined;
}

const readRows = (store: Pick<ListStore, 'list'>, context: NextContext): Observable<[Item[], Item[]]> =>
  forkJoin([readList(store, LIST_LIMITS, context), readList(store, LIST_DECLARATIONS, context)]);

/** Reads the limits of all lists at a quorum. Fails like `ListStore.list`. */
export const readLimits = (store: Pick<ListStore, 'list'>, context: NextContext, nowMs: number): Observable<LimitsByList> =>
  readRows(store, context).pipe(map((rows) => limitsIn(...rows, nowMs)));

const ADD = { kind: 'add', value: new Uint8Array(0) } as const;
const REMOVE = { kind: 'remove' } as const;

/** Emits once a quorum has all the limits. It writes them in order. Fails with the errors of a write. */
export const recordLimits = (
  store: Pick<ListStore, 'write'>,
  list: string,
  all: readonly ListLimits[],
  context: NextContext,
): Observable<unknown> =>
  from(all).pipe(
    concatMap((limits) =>
      store.write({ ...LIST_LIMITS, item: itemOf(list, limits), operation: ADD, level: 'QUORUM' }, context()),
    ),
    toArray(),
  );

const withdraw = (store: RecordStore, items: readonly Item[], context: NextContext): Observable<unknown> =>
  from(items).pipe(
    concatMap(({ item }) => store.write({ ...LIST_LIMITS, item, operation: REMOVE, level: 'QUORUM' }, context())),
    toArray(),
  );

/**
 * Like `readLimits`, but also records what processes of 0.4.0 declare, and withdraws the overruled limits that nobody renews. Neither
 * makes a list stricter.
 */
export function maintainRecord(store: RecordStore, context: NextContext, nowMs: number): Observable<LimitsByList> {
  return readRows(store, context).pipe(
    concatMap(([record, declarations]) => {
      const [recorded, all] = [recordedIn(record), limitsIn(record, declarations, nowMs)];
      const isWithdrawn = (one: Item): boolean =>
        nowMs - one.writtenAtMs > LIMIT_WITHDRAWN_AFTER_MS && isOverruled(limitsOfItem(one), recorded.get(listOfItem(one))!);
      return from(all).pipe(
        concatMap(([list, limits]) => recordLimits(store, list, missingIn(recorded.get(list) ?? [], limits), context)),
        toArray(),
        concatMap(() => withdraw(store, record.filter(isWithdrawn), context)),
        map(() => all),
      );
    }),
  );
}

/** Returns the limits that the record lacks, with the overruled ones last: otherwise they would be in force for a moment. */
export function missingIn(recorded: readonly ListLimits[], all: readonly ListLimits[]): ListLimits[] {
  const missing = distinct(all).filter((limits) => !recorded.some((other) => sameLimits(other, limits)));
  return missing.sort((a, b) => Number(isOverruled(a, missing)) - Number(isOverruled(b, missing)));
}

/** Puts one limit in force, by withdrawing all others. It is safe to repeat. Fails with the errors of the store. */
export function tightenLimits(
  store: RecordStore,
  list: string,
  limits: ListLimits,
  context: NextContext,
  nowMs: number,
): Observable<unknown> {
  return defer(() => recordLimits(store, list, [limits], context)).pipe(
    concatMap(() => readRows(store, context)),
    concatMap(([record, declarations]) =>
      // The notices come first, or the limit of a process of 0.4.0 that has just stopped would be recorded again.
      from(declarations.filter((one) => listOfItem(one) === list)).pipe(
        concatMap((one) => {
          const operation = { kind: 'add', value: withNotice(one, noticeOf([limits], nowMs)) } as const;
          return store.write({ ...LIST_DECLARATIONS, item: one.item, operation, level: 'QUORUM' }, context());
        }),
        toArray(),
        map(() => record.filter((one) => listOfItem(one) === list && one.item !== itemOf(list, limits))),
      ),
    ),
    concatMap((others) => withdraw(store, others, context)),
  );
}
