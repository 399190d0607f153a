/**
 * The only code that deletes items for a limit. It deletes only when it is sure (F36): by one state of the row that a quorum holds,
 * a time that a second zone confirms, and a current copy of the list's limits. Otherwise it only hides the excess.
 */
import { catchError, concatMap, map, type Observable, of } from 'rxjs';
import { type CallContext, type ConsistencyLevel, type Item, LIMITS_VALID_MS, TriptychError } from '@app/contracts';
import {
  byPlace,
  type ListStore,
  type ListStoreRequest,
  readRow,
  type Retention,
  type RowReply,
  type WholeRow,
} from '@app/list-store';
import type { Clock } from '@app/time';
import type { AgreedTime, Now } from './agreed-time.js';
import type { KnownLimits } from './limit-source.js';
import { withinLimits } from './limits.js';

export interface TrimPorts {
  readonly store: Pick<ListStore, 'list' | 'get'>;
  readonly retention: Retention;
  readonly time: AgreedTime;
  readonly clock: Clock;
}

export interface Trimmed extends RowReply {
  /** The items within the limits, in list order. */
  readonly kept: readonly Item[];
  readonly excess: readonly Item[];
  /** Set if the excess stays in the row, because it is not sure. */
  readonly isOnlyHidden?: true;
  /** Set if the eviction failed. */
  readonly failure?: unknown;
}

/** Call this before the read of the record is sent. The monotonic clock alone would miss a suspension of the machine. */
export function recordIsCurrent(clock: Clock): KnownLimits['mayDelete'] {
  const [monotonicMs, wallMs] = [clock.monotonicMs(), clock.wallMs()];
  return () => Math.max(clock.monotonicMs() - monotonicMs, clock.wallMs() - wallMs) < LIMITS_VALID_MS;
}

export const isBelowQuorum = (level: ConsistencyLevel | undefined): boolean =>
  level === 'ANY' || level === 'ONE' || level === 'TWO' || level === 'SESSION';

/**
 * Fails like `ListStore.list`. If no quorum responds and the request accepts that, nothing is evicted.
 * @param found items that the request has just read. They stand in for those that an incomplete read misses.
 */
export function trim(
  { store, retention, time, clock }: TrimPorts,
  limits: KnownLimits,
  request: ListStoreRequest,
  context: CallContext,
  found: readonly (Item | null)[] = [],
): Observable<Trimmed> {
  const { table, row, level = 'QUORUM', fallback } = request;
  const levels = isBelowQuorum(level) ? ({ level: 'QUORUM', fallback: fallback ?? level } as const) : { level, fallback };
  const read = (seen: Uint8Array | undefined): Observable<WholeRow> =>
    readRow(store, { table, row, seen, ...levels, forLimits: true }, () => context);

  // A read that merges replicas can hold an add without the removal that made room for it. A second read has that removal.
  const confirmed = (first: WholeRow, { earliestMs }: Now): Observable<WholeRow> => {
    const { achieved, seen } = first.replies[0]!;
    if (achieved.repaired === false || isBelowQuorum(achieved.level)) return of(first);
    const keptCount = (uncounted: ReadonlySet<string>): number =>
      withinLimits(first.items, limits.all, earliestMs, uncounted).length;
    if (keptCount(first.changed) === keptCount(new Set(first.items.map(({ item }) => item)))) return of(first);
    return read(seen).pipe(map((second) => confirmedBy(first, second)));
  };

  const evict = ({ items, changed, replies }: WholeRow, now: Now): Observable<Trimmed> => {
    const kept = new Set(withinLimits(items, limits.all, now.earliestMs, changed));
    const weak = replies.find(({ achieved }) => isBelowQuorum(achieved.level));
    const { achieved } = weak ?? replies[0]!;
    const trimmed = {
      kept: [...kept],
      excess: items.filter((one) => !kept.has(one)),
      seen: replies.at(-1)!.seen,
      achieved: { ...achieved, fallback: achieved.fallback && fallback !== undefined },
    };
    const hasLostState = replies.slice(1).some((reply) => reply.achieved.tokenAhead);
    const isSure = weak === undefined && !hasLostState && now.isConfirmed && limits.mayDelete();
    if (trimmed.excess.length === 0) return of(trimmed);
    // A canary must not show an empty list to a caller who has asked for the truth.
    if (limits.isGuess && weak === undefined)
      throw new TriptychError('STORE_QUORUM_UNAVAILABLE', 'the limits of this list cannot be read at the moment');
    if (!isSure) return of({ ...trimmed, isOnlyHidden: true });
    // The caller needs time to finish, even if the eviction hangs.
    const until = { ...context, deadlineMs: (clock.monotonicMs() + context.deadlineMs) / 2 };
    return retention.evict({ table, row, items: trimmed.excess, seen: replies[0]!.seen }, until).pipe(
      // The eviction's `seen` may lack writes that a later page has shown.
      concatMap((reply) =>
        Buffer.compare(replies[0]!.seen, trimmed.seen) === 0
          ? of(reply)
          : store.list({ table, row, level: 'QUORUM', limit: 1, seen: reply.seen }, until),
      ),
      map(({ seen }) => ({ ...trimmed, seen })),
      catchError((failure: unknown) => of({ ...trimmed, failure })),
    );
  };

  // The time is taken first, so that a slow read does not expire an item that was refreshed during it.
  return time.read().pipe(
    concatMap((now) =>
      read(request.seen).pipe(
        concatMap((whole) => confirmed(whole, now)),
        concatMap((whole) => evict(withMissed(whole, found), now)),
      ),
    ),
  );
}

/** Returns the second read, in which only the items that both reads have found alike count. */
function confirmedBy(first: WholeRow, second: WholeRow): WholeRow {
  const before = new Map(first.items.filter(({ item }) => !first.changed.has(item)).map((one) => [one.item, one]));
  const isAlike = (one: Item): boolean =>
    before.get(one.item)?.writtenAtMs === one.writtenAtMs && before.get(one.item)?.position === one.position;
  const changed = new Set(second.items.filter((one) => !isAlike(one)).map(({ item }) => item));
  return { ...second, changed, replies: [...first.replies, ...second.replies] };
}

function withMissed(whole: WholeRow, found: readonly (Item | null)[]): WholeRow {
  if (whole.isComplete) return whole;
  const names = new Set(whole.items.map(({ item }) => item));
  const missed = found.filter((one) => one !== null).filter(({ item }) => !names.has(item));
  const changed = new Set([...whole.changed, ...missed.map(({ item }) => item)]);
  return { ...whole, items: [...whole.items, ...missed].sort(byPlace), changed };
}
