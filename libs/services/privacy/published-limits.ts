/**
 * Tells sweeps, exports and restores the limits of lists. Every writing process keeps renewing a lease in the published declaration,
 * even if it declares no limits, and the last lease stands (F41). A limit thus outlasts a stopped application, but not a stopped canary.
 */
import { catchError, concatMap, lastValueFrom, map, type Observable, of, repeat } from 'rxjs';
import { pause } from '@app/circuit';
import { type ConsistencyLevel, type Item, LIST_DECLARATIONS, type RowKey, type TriptychError } from '@app/contracts';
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
import { declarationItem, declarationsIn, fullNameOf, isRowOfList, type NamedList, publishList } from './list-directory.js';
import { type NextContext, readStableRow, type RowReader } from './read-row.js';
import { storedValue } from './stored-value.js';

interface Lease extends ListLimits {
  /** In ms since 1970, by the agreed time. */
  readonly renewedAtMs: number;
  /** When the trial began. */
  readonly sinceMs?: number;
  /** Whether the lease has replaced the declaration of a release that renews nothing. */
  readonly followsOlder?: boolean;
}

const RENEW_EVERY_MS = 5 * 60_000;
const LEASE_MS = 3 * RENEW_EVERY_MS;
/** Processes of an older release may be running unnoticed, so a lease beside them lapses until it has been renewed for this long. */
const TRIAL_MS = 7 * 86_400_000;

/** The lists that this process has published through each store. Its own exports need no lease for them. */
const ownLists = new WeakMap<object, readonly LimitedList[]>();

/** Publishes a declaration with its limits, and emits after each renewal. Fails with the errors of the store or of `AgreedTime`. */
export function leaseLimits(
  store: ListStore,
  list: Required<NamedList>,
  limits: ListLimits | null,
  clock: Clock,
  context: NextContext,
): Observable<unknown> {
  const renew = repeat({ delay: () => pause(clock, RENEW_EVERY_MS) });
  if (limits === null) return publishList(store, list, context, {}).pipe(renew);
  ownLists.set(store, [limited(list, limits), ...(ownLists.get(store) ?? [])]);
  return new AgreedTime(store.retention!, clock).now().pipe(
    concatMap((nowMs) => lastLease(store, list, context).pipe(map((last) => nextLease(last, limits, nowMs)))),
    concatMap((lease) => publishList(store, list, context, lease)),
    renew,
  );
}

const lastLease = (store: ListStore, list: Required<NamedList>, context: NextContext): Observable<Partial<Lease>> =>
  store.get({ ...LIST_DECLARATIONS, items: [declarationItem(list)], level: 'QUORUM' }, context()).pipe(
    map(({ items: [found] }) => (found ? leaseOf(found) : {})),
    catchError((error: TriptychError) => {
      // A store node of an older release denies this read to applications.
      if (error.code === 'ACCESS_DENIED') return of(OF_OLDER_RELEASE);
      throw error;
    }),
  );

function nextLease(last: Partial<Lease>, limits: ListLimits, nowMs: number): Lease {
  const continues = isRenewed(last, nowMs) || hasPassedTrial(last);
  const sinceMs = (continues ? last.sinceMs : undefined) ?? nowMs;
  return { ...limits, renewedAtMs: nowMs, sinceMs, followsOlder: last.followsOlder === true };
}

const OF_OLDER_RELEASE: Partial<Lease> = { followsOlder: true };

/** An application can publish any value, so invalid times are dropped. */
function leaseOf({ value }: Item): Partial<Lease> {
  const lease = { ...(Object(storedValue(value)).lease ?? OF_OLDER_RELEASE) };
  for (const time of ['renewedAtMs', 'sinceMs']) if (!Number.isSafeInteger(lease[time])) delete lease[time];
  return lease;
}

const isRenewed = ({ renewedAtMs = NaN }: Partial<Lease>, nowMs: number): boolean => Math.abs(nowMs - renewedAtMs) < LEASE_MS;
const hasPassedTrial = ({ renewedAtMs = NaN, sinceMs = NaN }: Partial<Lease>): boolean => renewedAtMs - sinceMs >= TRIAL_MS;

/** Returns the limits that are in force at a time, most recently renewed first. @param declarations those of `LIST_DECLARATIONS` */
export function limitedListsIn(declarations: readonly Item[], nowMs: number): LimitedList[] {
  const byList = Map.groupBy(declarations, (one) => fullNameOf(declarationsIn([one])[0]!));
  return [...byList.values()]
    .flatMap((all) => all.filter((one) => isRenewed(leaseOf(one), nowMs) || stands(one, all)))
    .flatMap(leasesIn)
    .sort((a, b) => b.renewedAtMs - a.renewedAtMs);
}

/** Whether a lease applies without renewals. @param all the declarations of its list, one for each name that the list has had */
function stands(declaration: Item, all: readonly Item[]): boolean {
  const lease = leaseOf(declaration);
  const isLast = all.every((other) => other === declaration || other.writtenAtMs < (lease.renewedAtMs ?? 0));
  return isLast && (hasPassedTrial(lease) || !all.some((one) => leaseOf(one).followsOlder));
}

/** Emits whether the list of a row was last published with limits, even if their lease has run out. */
export const publishedWithLimits = (store: RowReader, context: NextContext): Observable<(key: RowKey) => boolean> =>
  readList(store, LIST_DECLARATIONS, context).pipe(
    map((items) => items.flatMap(leasesIn)),
    map((lists) => (key: RowKey) => limitsOfRow(lists, key) !== undefined),
  );

/** Ignores an invalid lease. */
function leasesIn(declaration: Item): (LimitedList & Pick<Lease, 'renewedAtMs'>)[] {
  const lease = leaseOf(declaration);
  const [limits, { renewedAtMs }] = [limitsIn(lease), lease];
  if (limits === null || limitsProblem(limits) !== null || renewedAtMs === undefined) return [];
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
