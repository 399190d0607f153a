/**
 * Watches rows by polling their heads (cells.ts), and reads a row when its head changes. Polling is necessary because Cassandra
 * has no change notifications, and change data capture would need an agent on every node. The total polling rate is limited, so
 * the interval grows with the number of watched rows.
 *
 * A delayed write with a lower stamp changes the row but not its head, so the row is read once more shortly after each change.
 */
import { type Item, type ItemChange, type RowKey, TriptychError } from '@app/contracts';
import type { RowEvent } from '@app/list-store';
import type { Cancel, Clock } from '@app/time';
import { concatMap, map, Observable, of, type Subscription } from 'rxjs';
import { readTimeout } from './at-levels.js';
import type { CellCall, Cells } from './cells.js';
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

interface Shown {
  readonly stamp: number;
  readonly items: ReadonlyMap<string, Item>;
}

export class RowWatches {
  #deviceCount = 0;

  constructor(
    private readonly cells: Cells,
    private readonly clock: Clock,
    private readonly policy: WatchPolicy,
  ) {}

  /**
   * Sends every subscriber the whole row first, because Cassandra cannot tell what has been removed since an earlier watch. Fails
   * with STORE_READ_TIMEOUT at the deadline, and with STORE_QUORUM_UNAVAILABLE after `patienceMs` without a response.
   * @param isForDevice false exempts the watch from the rate limit; a migration relies on gateways seeing settings changes
   *   promptly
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
      const look = (): void => {
        const isDue = clock.monotonicMs() >= rereadAtMs;
        looking = this.#look(key, shown, isDue).subscribe({
          next: (now) => {
            answeredAtMs = clock.monotonicMs();
            if (now === null) return;
            if (isDue) rereadAtMs = Infinity;
            if (now.stamp !== shown?.stamp) rereadAtMs = answeredAtMs + policy.rereadMs;
            const event = eventOf(shown, now);
            shown = now;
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
      };
    });
  }

  /** Emits null if the row's head has not changed. */
  #look(key: RowKey, shown: Shown | null, isDue: boolean): Observable<Shown | null> {
    const call: CellCall = { consistency: 'LOCAL_QUORUM', timeoutMs: this.policy.callTimeoutMs };
    const whole$ = this.cells
      .readRow(key, WHOLE_ROW, call)
      .pipe(map(({ head, items }) => ({ stamp: head.stamp, items: itemsByName(items) })));
    const isAsked = shown === null || isDue;
    const look$ = isAsked
      ? whole$
      : this.cells.readItems(key, [], call).pipe(concatMap(({ head }) => (head.stamp === shown.stamp ? of(null) : whole$)));
    return look$.pipe(within(this.clock, call.timeoutMs, readTimeout));
  }
}

/** Returns null if no item has changed. */
function eventOf(shown: Shown | null, now: Shown): RowEvent | null {
  const seen = encodeSeen({ stamp: now.stamp, pending: 0 });
  if (shown === null) return { kind: 'full', items: [...now.items.values()].sort(comparePlaces), seen };
  const changes: ItemChange[] = [...shown.items.keys()]
    .filter((item) => !now.items.has(item))
    .map((item) => ({ kind: 'removed', item }));
  for (const [item, is] of now.items) {
    const was = shown.items.get(item);
    const isSame = was !== undefined && was.writtenAtMs === is.writtenAtMs && Buffer.compare(was.value, is.value) === 0;
    if (!isSame) changes.push({ kind: 'added', item, now: is });
    else if (was.position !== is.position) changes.push({ kind: 'moved', item, now: is });
  }
  return changes.length === 0 ? null : { kind: 'changes', changes, seen };
}
