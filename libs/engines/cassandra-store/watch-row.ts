/**
 * Watches rows by polling their heads (cells.ts), and reads a row when its head changes. Polling is necessary because Cassandra
 * has no change notifications, and change data capture would need an agent on every node. The total polling rate is limited, so
 * the interval grows with the number of watched rows.
 *
 * A delayed write with a lower stamp changes the row but not its head, so the row is read once more shortly after each change.
 */
import { type Item, type ItemChange, type RowKey, TriptychError } from '@app/contracts';
import { claimCopy, LONG_ROW_BYTES, MemoryBudget, type RowEvent, writeDigestOf } from '@app/list-store';
import type { Cancel, Clock } from '@app/time';
import { concatMap, defer, finalize, map, Observable, of, share, type Subscription, take, tap } from 'rxjs';
import { readTimeout } from './at-levels.js';
import type { CellCall, Cells, RowCells } from './cells.js';
import { itemsByName } from './items-by-name.js';
import { comparePlaces } from './position.js';
import { encodeSeen } from './seen.js';
import { within } from './within.js';

export interface WatchPolicy {
  /** Minimum interval between two polls of a row. */
  readonly pollMs: number;
  /** Maximum total polling rate for the rows that devices watch. */
  readonly pollsPerSecond: number;
  /** Delay before a changed row is read again. It must exceed the longest time that a write can be in flight. */
  readonly rereadMs: number;
  readonly callTimeoutMs: number;
  /** A watch fails after this long without a response. */
  readonly patienceMs: number;
}

export const defaultWatchPolicy: WatchPolicy = {
  pollMs: 250,
  pollsPerSecond: 400,
  rereadMs: 3_000,
  callTimeoutMs: 1_000,
  patienceMs: 5_000,
};

/** Exceeds the maximum length of a list. */
const WHOLE_ROW = 20_000;
/** A row with more items is read under the memory budget. */
const SHORT_ROW = 500;
/** Admits three of the longest lists. */
const BUDGET_BYTES = 64 * 1024 * 1024;
/** A read of a long row may take this many times `callTimeoutMs`. */
const LONG_READ_FACTOR = 4;

interface ReadRow {
  readonly stamp: number;
  readonly items: ReadonlyMap<string, Item>;
}

/** What a watch keeps of a row in order to find changes. It has no values, so its size does not depend on theirs. */
interface Shown {
  readonly stamp: number;
  readonly items: ReadonlyMap<string, { readonly position: string; readonly write: string }>;
  /** Counts the copy against the budget for as long as a device's watch has it. */
  readonly count: ReturnType<typeof claimCopy>;
  holders: number;
}

/** The watches that share one read also share what they keep of it. */
interface Look {
  readonly row: ReadRow;
  readonly shown: Shown;
}

export class RowWatches {
  #deviceCount = 0;
  readonly #budget = new MemoryBudget(BUDGET_BYTES);
  readonly #longReads = new Map<string, Observable<Look>>();

  constructor(
    private readonly cells: Cells,
    private readonly clock: Clock,
    private readonly policy: WatchPolicy,
  ) {}

  /**
   * Sends every subscriber the whole row first, because Cassandra cannot tell what has been removed since an earlier watch. Fails
   * with STORE_READ_TIMEOUT at the deadline, with STORE_QUORUM_UNAVAILABLE after `patienceMs` without a response, and with
   * WATCH_LIMIT if there is no memory for its copy of the row.
   * @param isForDevice false exempts the watch from the rate limit and the memory budgets; a migration relies on gateways seeing
   *   settings changes promptly
   */
  watch(key: RowKey, deadlineMs: number, isForDevice: boolean): Observable<RowEvent> {
    const { clock, policy } = this;
    return new Observable<RowEvent>((subscriber) => {
      if (isForDevice) this.#deviceCount++;
      let shown: Shown | null = null;
      let rereadAtMs = Infinity;
      let answeredAtMs = clock.monotonicMs();
      let looking: Subscription | undefined;
      let cancelNext: Cancel = () => {};
      const keep = (next: Shown | null): void => {
        if (isForDevice && shown !== null && --shown.holders === 0) shown.count(0);
        shown = next;
        if (!isForDevice || next === null) return;
        next.holders++;
        next.count(next.items.size);
      };
      const look = (): void => {
        const isDue = clock.monotonicMs() >= rereadAtMs;
        looking = this.#look(key, shown, isDue, isForDevice).subscribe({
          next: (now) => {
            answeredAtMs = clock.monotonicMs();
            if (now === null) return;
            if (isDue) rereadAtMs = Infinity;
            if (now.row.stamp !== shown?.stamp) rereadAtMs = answeredAtMs + policy.rereadMs;
            const event = eventOf(shown, now);
            try {
              if (!subscriber.closed) keep(now.shown);
            } catch (error) {
              return subscriber.error(error);
            }
            if (event !== null) subscriber.next(event);
          },
          error: (cause: unknown) => {
            if (clock.monotonicMs() - answeredAtMs < policy.patienceMs) return lookLater();
            const message = 'no replica of the list has responded for several seconds';
            subscriber.error(new TriptychError('STORE_QUORUM_UNAVAILABLE', message, {}, { cause }));
          },
          complete: () => lookLater(),
        });
      };
      const lookLater = (): void => {
        const turnMs = isForDevice ? (1_000 * this.#deviceCount) / policy.pollsPerSecond : 0;
        if (!subscriber.closed) cancelNext = clock.after(Math.max(policy.pollMs, turnMs), look);
      };
      const late = new TriptychError('STORE_READ_TIMEOUT', 'the deadline of the watch passed');
      const cancelEnd =
        deadlineMs === Infinity
          ? () => {}
          : clock.after(Math.max(0, deadlineMs - clock.monotonicMs()), () => subscriber.error(late));
      look();
      return () => {
        if (isForDevice) this.#deviceCount--;
        cancelEnd();
        cancelNext();
        looking?.unsubscribe();
        keep(null);
      };
    });
  }

  /** Emits null if the row's head has not changed. */
  #look(key: RowKey, shown: Shown | null, isDue: boolean, isForDevice: boolean): Observable<Look | null> {
    const { cells, clock } = this;
    const call: CellCall = { consistency: 'LOCAL_QUORUM', timeoutMs: this.policy.callTimeoutMs };
    const long$ = defer(() => (isForDevice ? this.#nextLongRead(key) : this.#readLong(key)));
    const short$ = cells.readRow(key, SHORT_ROW, call).pipe(
      within(clock, call.timeoutMs, readTimeout),
      concatMap((row) => (row.isWhole ? of(lookOf(row)) : long$)),
    );
    const whole$ = shown !== null && shown.items.size > SHORT_ROW ? long$ : short$;
    if (shown === null || isDue) return whole$;
    return cells.readItems(key, [], call).pipe(
      within(clock, call.timeoutMs, readTimeout),
      concatMap(({ head }) => (head.stamp === shown.stamp ? of(null) : whole$)),
    );
  }

  /**
   * Returns a read that has not begun, so that it includes every earlier write. It begins after `pollMs`, so that all watches of the
   * row can join it, and then only when the budget has room.
   */
  #nextLongRead(key: RowKey): Observable<Look> {
    const { clock, policy } = this;
    const id = `${key.table}\0${key.row}`;
    const known = this.#longReads.get(id);
    if (known !== undefined) return known;
    const claim = this.#budget.claim();
    const close = (): void => void (this.#longReads.get(id) === read$ && this.#longReads.delete(id));
    const read$: Observable<Look> = new Observable<void>((subscriber) =>
      clock.after(policy.pollMs, () => subscriber.next()),
    ).pipe(
      take(1),
      concatMap(() => claim.reserve(LONG_ROW_BYTES)),
      tap(close),
      concatMap(() => this.#readLong(key)),
      finalize(() => {
        close();
        claim.hold(0);
      }),
      share(),
    );
    this.#longReads.set(id, read$);
    return read$;
  }

  #readLong(key: RowKey): Observable<Look> {
    const call: CellCall = { consistency: 'LOCAL_QUORUM', timeoutMs: LONG_READ_FACTOR * this.policy.callTimeoutMs };
    return this.cells.readRow(key, WHOLE_ROW, call).pipe(within(this.clock, call.timeoutMs, readTimeout), map(lookOf));
  }
}

function lookOf({ head: { stamp }, items: stored }: RowCells): Look {
  const items = itemsByName(stored);
  const kept = [...items.values()].map((one) => [one.item, { position: one.position, write: writeDigestOf(one) }] as const);
  return { row: { stamp, items }, shown: { stamp, items: new Map(kept), count: claimCopy(), holders: 0 } };
}

/** Returns null if no item has changed. */
function eventOf(before: Shown | null, { row, shown }: Look): RowEvent | null {
  const seen = encodeSeen({ stamp: row.stamp, pending: 0 });
  if (before === null) return { kind: 'full', items: [...row.items.values()].sort(comparePlaces), seen };
  const changes: ItemChange[] = [...before.items.keys()]
    .filter((item) => !row.items.has(item))
    .map((item) => ({ kind: 'removed', item }));
  for (const [item, now] of row.items) {
    const was = before.items.get(item);
    if (was?.write !== shown.items.get(item)!.write) changes.push({ kind: 'added', item, now });
    else if (was.position !== now.position) changes.push({ kind: 'moved', item, now });
  }
  return changes.length === 0 ? null : { kind: 'changes', changes, seen };
}
