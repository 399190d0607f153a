/**
 * Streams the part of a row that is within its limits. The stream keeps a copy of the row, so it always starts with the whole list.
 * That copy comes from one replica, so the stream trims the row before it hides an item, or shows a hidden one again.
 *
 * The copy of a large row keeps only a digest of each value that has been sent. To show such an item again, the stream takes the
 * value from the trim. The copy counts against a budget, and the stream fails with WATCH_LIMIT if there is no room.
 */
import {
  catchError,
  concatMap,
  defer,
  EMPTY,
  filter,
  finalize,
  map,
  merge,
  type Observable,
  of,
  Subject,
  switchMap,
  tap,
} from 'rxjs';
import { detached } from '@app/caller-context';
import { pause } from '@app/circuit';
import { type CallContext, type Item, type ItemChange, TriptychError, type WatchRequest } from '@app/contracts';
import { byPlace, claimCopy, type ListStore, LONG_ROW_BYTES, MemoryBudget, type RowEvent, writeDigestOf } from '@app/list-store';
import { currentLimits, type KnownLimits, type LimitSource } from './limit-source.js';
import { expiresAtMs, withinLimits } from './limits.js';
import { trim, type Trimmed, type TrimPorts } from './trim.js';

type Ports = TrimPorts & { readonly store: Pick<ListStore, 'watch'>; readonly source: LimitSource };

/** An item of the stream's own copy. It has a `digest` once its value has been dropped. */
interface Kept extends Item {
  value: Uint8Array;
  digest?: string | undefined;
}

/** A copy whose values exceed this size drops them. */
const VALUES_MAX_BYTES = 64 * 1024;
const NO_VALUE = new Uint8Array(0);
const CALL_TIMEOUT_MS = 2_000;
/** Timers cannot wait for weeks, and the agreed time may be corrected meanwhile. */
const WAIT_MAX_MS = 3_600_000;
/** A trim reads the whole row, so the streams of a process take turns for rows with more items than this. */
const SHORT_ROW = 500;
/** Admits three trims. */
const trims = new MemoryBudget(64 * 1024 * 1024);

export function watchWithinLimits(ports: Ports, request: WatchRequest, context: CallContext): Observable<RowEvent> {
  const { store, source, time, clock } = ports;
  const key = { table: request.table, row: request.row };
  const soon = (): CallContext => ({ ...context, deadlineMs: clock.monotonicMs() + CALL_TIMEOUT_MS });

  const trimInTurn = (limits: KnownLimits, itemCount: number): Observable<Trimmed> => {
    if (itemCount <= SHORT_ROW) return trim(ports, limits, key, soon());
    const claim = trims.claim();
    return claim.reserve(LONG_ROW_BYTES).pipe(
      detached,
      concatMap(() => trim(ports, limits, key, soon())),
      finalize(() => claim.hold(0)),
    );
  };

  return defer(() => {
    const row = new Map<string, Kept>();
    const hidden = new WeakSet<Item>();
    const waits$ = new Subject<number>();
    let seen: Uint8Array;
    let shown: readonly Kept[] | null = null;
    let isQueued = false;
    const countCopy = claimCopy();
    const count = (): void => countCopy(row.size, valueBytesOf([...row.values()]));

    const apply = (event: RowEvent): void => {
      ({ seen } = event);
      if (event.kind === 'full') {
        row.clear();
        for (const item of event.items) row.set(item.item, { ...item });
        return;
      }
      for (const change of event.changes) {
        if (change.kind === 'removed') row.delete(change.item);
        else row.set(change.item, { ...change.now });
      }
    };

    /** The quorum may know a later write of an item (F38), or an eviction that the replica has missed. */
    const corrected = (items: readonly Kept[], kept: readonly Item[]): Kept[] => {
      const byName = new Map(kept.map((one) => [one.item, one]));
      return items.flatMap((item) => {
        const found = byName.get(item.item);
        if (found === undefined) return hidden.has(item) ? [] : item;
        if (hidden.delete(item) && item.digest === writeDigestOf(found)) [item.value, item.digest] = [found.value, undefined];
        if (found.writtenAtMs <= item.writtenAtMs) return item;
        const later = { ...found };
        if (row.get(item.item) === item) row.set(item.item, later);
        return later;
      });
    };

    const step = (limits: KnownLimits, nowMs: number): Observable<RowEvent> => {
      isQueued = false;
      const [items, seenThen] = [[...row.values()], seen];
      const within = new Set(withinLimits(items, limits.all, nowMs));
      const items$ = items.every((item) => within.has(item) !== hidden.has(item))
        ? of(items)
        : trimInTurn(limits, items.length).pipe(
            map(({ kept }) => corrected(items, kept)),
            catchError(() => of(items)),
          );
      return items$.pipe(
        concatMap((known): RowEvent[] => {
          const [before, now] = [shown, withinLimits(known, limits.all, nowMs).sort(byPlace)];
          shown = now;
          for (const item of known) hidden.add(item);
          for (const item of now) hidden.delete(item);
          const expiries = now.flatMap((item) => limits.all.map((one) => expiresAtMs(item, one))).filter((atMs) => atMs > nowMs);
          waits$.next(expiries.reduce((first, atMs) => Math.min(first, atMs), Infinity) - nowMs);
          const event: RowEvent =
            before === null
              ? { kind: 'full', items: now.map(sent), seen: seenThen }
              : { kind: 'changes', changes: changesBetween(before, now), seen: seenThen };
          dropValues(now);
          count();
          return event.kind === 'changes' && event.changes.length === 0 ? [] : [event];
        }),
      );
    };

    const expiries$ = waits$.pipe(switchMap((ms) => (ms === Infinity ? EMPTY : pause(clock, Math.min(ms, WAIT_MAX_MS)))));
    const events$ = startOf(store, request, soon()).pipe(
      concatMap((atLeast) => store.watch({ ...key, atLeast }, context)),
      tap(apply),
      tap(count),
    );
    // One waiting step covers any number of events.
    return merge(expiries$, events$).pipe(
      filter(() => !isQueued),
      tap(() => (isQueued = true)),
      concatMap(() =>
        currentLimits(source, soon()).pipe(concatMap((limits) => time.now().pipe(concatMap((nowMs) => step(limits, nowMs))))),
      ),
      finalize(() => countCopy(0)),
    );
  });
}

/** Emits a state that includes what a resumed stream has shown, and what its session has seen on a quorum. */
function startOf(
  store: Ports['store'],
  { table, row, seen, atLeast }: WatchRequest,
  context: CallContext,
): Observable<Uint8Array | undefined> {
  if (seen === undefined) return of(atLeast);
  return store.list({ table, row, seen, level: 'QUORUM', limit: 1 }, context).pipe(
    map((reply) => reply.seen),
    catchError(() => of(atLeast ?? seen)),
  );
}

const valueBytesOf = (items: readonly Kept[]): number => items.reduce((sum, { value }) => sum + value.length, 0);

function dropValues(items: readonly Kept[]): void {
  if (valueBytesOf(items) <= VALUES_MAX_BYTES) return;
  for (const item of items) [item.digest, item.value] = [digestOf(item), NO_VALUE];
}

const digestOf = (item: Kept): string => item.digest ?? writeDigestOf(item);

/** @throws STORE_QUORUM_UNAVAILABLE if the trim could not supply a dropped value; a new stream starts with the whole list */
function sent({ digest, ...item }: Kept): Item {
  if (digest === undefined) return item;
  throw new TriptychError('STORE_QUORUM_UNAVAILABLE', 'could not read an item that is within the limits again');
}

/** Removals come first, so that the list never exceeds its limit while a subscriber applies the changes. */
function changesBetween(before: readonly Kept[], after: readonly Kept[]): ItemChange[] {
  const gone = new Map(before.map((one) => [one.item, one]));
  const written = after.flatMap((now): ItemChange[] => {
    const was = gone.get(now.item);
    gone.delete(now.item);
    if (was === now) return [];
    if (was === undefined || digestOf(was) !== digestOf(now)) return [{ kind: 'added', item: now.item, now: sent(now) }];
    return was.position === now.position ? [] : [{ kind: 'moved', item: now.item, now: sent(now) }];
  });
  return [...[...gone.keys()].map((item) => ({ kind: 'removed', item }) as const), ...written];
}
