/**
 * Streams the part of a row that is within its limits. The stream keeps a copy of the row, so it always starts with the whole list.
 * That copy comes from one replica, so the stream trims the row before it hides an item, or shows a hidden one again.
 *
 * The copy has no values (row-copy.ts). To show an item of a large row again, the stream takes the value from the trim. Values that
 * have not been sent yet count against a budget. A stream that finds no room drops them, waits, and reads the row again.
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
  retry,
  Subject,
  switchMap,
  tap,
  throwError,
} from 'rxjs';
import { detached } from '@app/caller-context';
import { pause } from '@app/circuit';
import type { CallContext, Item, WatchRequest } from '@app/contracts';
import {
  byPlace,
  changesBetween,
  type CopiedItem,
  type ListStore,
  LONG_ROW_BYTES,
  MemoryBudget,
  type MemoryClaim,
  NoRoom,
  RowCopy,
  type RowEvent,
  wholeItem,
  withDigest,
} from '@app/list-store';
import { currentLimits, type KnownLimits, type LimitSource } from './limit-source.js';
import { expiresAtMs, withinLimits } from './limits.js';
import { trim, type Trimmed, type TrimPorts } from './trim.js';

type Ports = TrimPorts & { readonly store: Pick<ListStore, 'watch'>; readonly source: LimitSource };

/** What the store has reported since the last step began. */
interface Arrived {
  readonly isWhole: boolean;
  /** Null stands for a removal. */
  readonly items: Map<string, Item | null>;
  readonly claim: MemoryClaim;
}

interface Unpacked {
  /** The items that the subscriber has. */
  readonly shown: readonly CopiedItem[];
  /** The copy with the arrived changes. */
  readonly row: readonly CopiedItem[];
}

/** A stream keeps the values of its items only while they need at most this much memory. */
const VALUES_MAX_BYTES = 64 * 1024;
/** The memory of an item besides its value. */
const ITEM_BYTES = 384;
const CALL_TIMEOUT_MS = 2_000;
/** Timers cannot wait for weeks, and the agreed time may be corrected meanwhile. */
const WAIT_MAX_MS = 3_600_000;
/** A trim reads the whole row, so it needs a reservation if the row has more items than this. */
const SHORT_ROW = 500;
/** Admits three trims. */
const trims = new MemoryBudget(64 * 1024 * 1024);
/** Admits three of the longest lists. It is separate from `trims`, because its holders wait for those. */
const arrivals = new MemoryBudget(64 * 1024 * 1024);

export function watchWithinLimits(ports: Ports, request: WatchRequest, context: CallContext): Observable<RowEvent> {
  const { store, source, time, clock } = ports;
  const key = { table: request.table, row: request.row };
  const soon = (): CallContext => ({ ...context, deadlineMs: clock.monotonicMs() + CALL_TIMEOUT_MS });

  const trimWhenAdmitted = (limits: KnownLimits, itemCount: number): Observable<Trimmed> => {
    if (itemCount <= SHORT_ROW) return trim(ports, limits, key, soon());
    const claim = trims.claim();
    return claim.reserve(LONG_ROW_BYTES).pipe(
      detached,
      concatMap(() => trim(ports, limits, key, soon())),
      finalize(() => claim.hold(0)),
    );
  };

  return defer(() => {
    const copy = new RowCopy();
    const waits$ = new Subject<number>();
    /** By digest. */
    let values = new Map<string, Uint8Array>();
    let arrived = nothingArrived();
    /** For the next whole row. */
    let reservation = arrivals.claim();
    let seen: Uint8Array | undefined;
    let hasStarted = false;
    let isQueued = false;

    const receive = (event: RowEvent): void => {
      if (event.kind === 'full') {
        reservation.require(bytesOf(event.items));
        arrived.claim.hold(0);
        arrived = { isWhole: true, items: new Map(event.items.map((one) => [one.item, one])), claim: reservation };
        reservation = arrivals.claim();
      } else {
        for (const change of event.changes) arrived.items.set(change.item, change.kind === 'removed' ? null : change.now);
        arrived.claim.hold(
          arrived.claim.bytes + bytesOf(event.changes.flatMap((one) => (one.kind === 'removed' ? [] : one.now))),
        );
      }
      ({ seen } = event);
    };

    const unpack = ({ isWhole, items }: Arrived): Unpacked => {
      const copied = copy.read();
      const row = isWhole ? [] : copied.filter(({ item }) => !items.has(item));
      for (const item of items.values()) if (item !== null) row.push(withDigest(item));
      return { shown: copied.filter(({ isHidden }) => !isHidden), row };
    };

    const withValue = (item: CopiedItem): CopiedItem =>
      item.value === undefined && values.has(item.digest) ? { ...item, value: values.get(item.digest) } : item;

    const show = (
      { shown, row }: Unpacked,
      kept: readonly Item[] | null,
      limits: KnownLimits,
      nowMs: number,
      seenThen: Uint8Array,
    ): RowEvent[] => {
      const { items, evicted } = corrected(row.map(withValue), kept);
      const now = withinLimits(items, limits.all, nowMs).sort(byPlace);
      const event: RowEvent = hasStarted
        ? { kind: 'changes', changes: changesBetween(shown, now), seen: seenThen }
        : { kind: 'full', items: now.map(wholeItem), seen: seenThen };
      hasStarted = true;
      const within = new Set(now);
      const all = [...items, ...evicted].sort(byPlace);
      copy.replace(
        all.map((item) => (within.has(item) === (item.isHidden === true) ? { ...item, isHidden: !item.isHidden } : item)),
      );
      values = valuesOf(all);
      const expiries = now.flatMap((item) => limits.all.map((one) => expiresAtMs(item, one))).filter((atMs) => atMs > nowMs);
      waits$.next(expiries.reduce((first, atMs) => Math.min(first, atMs), Infinity) - nowMs);
      return event.kind === 'changes' && event.changes.length === 0 ? [] : [event];
    };

    const step = (limits: KnownLimits, nowMs: number): Observable<RowEvent> => {
      const [taken, seenThen] = [arrived, seen!];
      [arrived, isQueued] = [nothingArrived(), false];
      // No closure may refer to an unpacked row, or every stream that waits for its trim would hold one.
      const showAfterTrim = (itemCount: number): Observable<RowEvent> =>
        trimWhenAdmitted(limits, itemCount).pipe(
          map(({ kept }) => kept),
          catchError(() => of(null)),
          concatMap((kept) => show(unpack(taken), kept, limits, nowMs, seenThen)),
        );
      return defer(() => {
        const unpacked = unpack(taken);
        return needsTrim(unpacked.row, limits, nowMs)
          ? showAfterTrim(unpacked.row.length)
          : show(unpacked, null, limits, nowMs, seenThen);
      }).pipe(finalize(() => taken.claim.hold(0)));
    };

    const expiries$ = waits$.pipe(switchMap((ms) => (ms === Infinity ? EMPTY : pause(clock, Math.min(ms, WAIT_MAX_MS)))));
    const events$ = defer(() => (seen === undefined ? startOf(store, request, soon()) : of(seen))).pipe(
      concatMap((atLeast) => store.watch({ ...key, atLeast }, context)),
      map(receive),
      retry({
        delay: (error: unknown) =>
          error instanceof NoRoom ? reservation.reserve(error.bytes).pipe(detached) : throwError(() => error),
      }),
    );
    // One waiting step covers any number of events.
    return merge(expiries$, events$).pipe(
      filter(() => !isQueued),
      tap(() => (isQueued = true)),
      concatMap(() =>
        currentLimits(source, soon()).pipe(concatMap((limits) => time.now().pipe(concatMap((nowMs) => step(limits, nowMs))))),
      ),
      finalize(() => {
        copy.release();
        reservation.hold(0);
        arrived.claim.hold(0);
      }),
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

const nothingArrived = (): Arrived => ({ isWhole: false, items: new Map(), claim: arrivals.claim() });

const bytesOf = (items: readonly { readonly value?: Uint8Array | undefined }[]): number =>
  items.reduce((sum, { value }) => sum + (value === undefined ? 0 : ITEM_BYTES + value.length), 0);

/** Copies the values, because each may be a view of a much larger buffer. */
function valuesOf(items: readonly CopiedItem[]): Map<string, Uint8Array> {
  if (bytesOf(items) > VALUES_MAX_BYTES) return new Map();
  return new Map(items.flatMap(({ digest, value }) => (value === undefined ? [] : [[digest, Uint8Array.from(value)] as const])));
}

/** Whether an item must be hidden, or shown again. */
function needsTrim(row: readonly CopiedItem[], limits: KnownLimits, nowMs: number): boolean {
  const within = new Set(withinLimits(row, limits.all, nowMs));
  return row.some((item) => within.has(item) === (item.isHidden === true));
}

/**
 * The quorum may know a later write of an item (F38), or an eviction that the replica has missed.
 * @param kept the result of the trim, if there is one
 */
function corrected(row: readonly CopiedItem[], kept: readonly Item[] | null): Record<'items' | 'evicted', readonly CopiedItem[]> {
  if (kept === null) return { items: row, evicted: [] };
  const byName = new Map(kept.map((one) => [one.item, one]));
  const isEvicted = ({ item, isHidden }: CopiedItem): boolean => isHidden === true && !byName.has(item);
  const correct = (item: CopiedItem): CopiedItem => {
    const found = byName.get(item.item);
    if (found === undefined) return item;
    if (found.writtenAtMs > item.writtenAtMs) return withDigest(found);
    return item.isHidden && withDigest(found).digest === item.digest ? { ...item, value: found.value } : item;
  };
  return { items: row.filter((item) => !isEvicted(item)).map(correct), evicted: row.filter(isEvicted) };
}
