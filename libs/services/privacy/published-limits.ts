/**
 * Tells sweeps, exports and restores the limits of lists. The limits are a lease in the published declaration, which the declaring
 * processes renew (F41). A permanent record would keep deleting data after a rollback to a version without limits.
 */
import { concatMap, lastValueFrom, map, type Observable, of, repeat } from 'rxjs';
import { pause } from '@app/circuit';
import { type ConsistencyLevel, type Item, LIST_DECLARATIONS, type RowKey } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import {
  AgreedTime,
  type LimitedList,
  limitsIn,
  limitsOfRow,
  limitsProblem,
  type ListLimits,
  withinLimits,
} from '@app/retention';
import type { Clock } from '@app/time';
import { declarationsIn, isRowOfList, type NamedList, publishList } from './list-directory.js';
import { type NextContext, readStableRow, type RowReader } from './read-row.js';
import { storedValue } from './stored-value.js';

interface Lease extends ListLimits {
  /** In ms since 1970, by the agreed time. */
  readonly renewedAtMs: number;
}

const RENEW_EVERY_MS = 5 * 60_000;
const LEASE_MS = 3 * RENEW_EVERY_MS;

/** The lists that this process has published through each store. Its own exports need no lease for them. */
const ownLists = new WeakMap<object, readonly LimitedList[]>();

/** Publishes a declaration with its limits, and emits after each renewal. Fails with the errors of a write or of `AgreedTime`. */
export function leaseLimits(
  store: ListStore,
  list: Required<NamedList>,
  limits: ListLimits,
  clock: Clock,
  context: NextContext,
): Observable<unknown> {
  ownLists.set(store, [limited(list, limits), ...(ownLists.get(store) ?? [])]);
  return new AgreedTime(store.retention!, clock).now().pipe(
    concatMap((renewedAtMs) => publishList(store, list, context, { ...limits, renewedAtMs } satisfies Lease)),
    repeat({ delay: () => pause(clock, RENEW_EVERY_MS) }),
  );
}

/** Returns the limits that are in force at a time, most recently renewed first. @param declarations those of `LIST_DECLARATIONS` */
export function limitedListsIn(declarations: readonly Item[], nowMs: number): LimitedList[] {
  return declarations
    .flatMap(leasesIn)
    .filter(({ renewedAtMs }) => Math.abs(nowMs - renewedAtMs) < LEASE_MS)
    .sort((a, b) => b.renewedAtMs - a.renewedAtMs);
}

/** Emits whether the list of a row was last published with limits, even if their lease has run out. */
export const publishedWithLimits = (store: RowReader, context: NextContext): Observable<(key: RowKey) => boolean> =>
  readList(store, LIST_DECLARATIONS, context).pipe(
    map((items) => items.flatMap(leasesIn)),
    map((lists) => (key: RowKey) => limitsOfRow(lists, key) !== undefined),
  );

/** An application can publish any value, so an invalid lease is ignored. */
function leasesIn(declaration: Item): (LimitedList & Pick<Lease, 'renewedAtMs'>)[] {
  const lease = Object(Object(storedValue(declaration.value)).lease) as Lease;
  const [limits, { renewedAtMs }] = [limitsIn(lease), lease];
  if (limits === null || limitsProblem(limits) !== null || !Number.isSafeInteger(renewedAtMs)) return [];
  return [{ ...limited(declarationsIn([declaration])[0]!, limits), renewedAtMs }];
}

const limited = (list: NamedList, limits: ListLimits): LimitedList => ({
  table: list.table,
  limits,
  hasRow: (key) => isRowOfList(key, list),
});

/** Emits the limits that are in force now. Needs the time only if a list has limits. */
export const limitedLists = (store: RowReader, time: AgreedTime, context: NextContext): Observable<LimitedList[]> =>
  readList(store, LIST_DECLARATIONS, context).pipe(
    concatMap((items) =>
      items.flatMap(leasesIn).length === 0 ? of([]) : time.now().pipe(map((nowMs) => limitedListsIn(items, nowMs))),
    ),
  );

/** Returns a function that reads the items of a row that are within its list's limits. It removes nothing. */
export async function readerWithinLimits(
  store: RowReader,
  clock: Clock,
  context: NextContext,
  level: ConsistencyLevel,
): Promise<(key: RowKey) => Promise<Item[]>> {
  const { retention } = store as ListStore;
  const time = retention && new AgreedTime(retention, clock);
  const lists = time ? [...(ownLists.get(store) ?? []), ...(await lastValueFrom(limitedLists(store, time, context)))] : [];
  const dated: RowReader = { list: (request, until) => store.list({ ...request, forLimits: true }, until) };
  return async (key) => {
    const limits = limitsOfRow(lists, key);
    if (limits === undefined) return lastValueFrom(readStableRow(store, key, context, level));
    const nowMs = await lastValueFrom(time!.now());
    return withinLimits(await lastValueFrom(readStableRow(dated, key, context, level)), limits, nowMs);
  };
}
