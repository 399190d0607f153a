/**
 * Watches rows by polling their heads (partitions.ts), and reads a row when its head changes. Polling is necessary because Cassandra
 * has no change notifications, and change data capture would need an agent on every node. The total polling rate is limited, so
 * the interval grows with the number of watched rows. The watches of a row share its polls, its reads and its copy.
 *
 * A late write with a lower stamp changes the row but not its head. A delayed request is late by seconds, but a hint or a repair can
 * be late by days. So a row is read again shortly after each change, and then periodically for as long as it is watched.
 */
import { detached } from '@app/caller-context';
import { type RowKey, TriptychError } from '@app/contracts';
import {
  changesBetween,
  LONG_ROW_BYTES,
  MemoryBudget,
  RowCopy,
  type RowEvent,
  TextBudget,
  wholeItem,
  withDigest,
} from '@app/list-store';
import type { Cancel, Clock } from '@app/time';
import { concatMap, defer, EMPTY, finalize, map, Observable, of, type Subscriber, Subscription, take } from 'rxjs';
import { readTimeout } from './at-levels.js';
import type { PartitionCall, Partitions, RowRead } from './partitions.js';
import { comparePlaces } from './position.js';
import { encodeSeen } from './seen.js';
import { within } from './within.js';

export interface WatchPolicy {
  /** Minimum interval between two polls of a row. */
  readonly pollMs: number;
  /** Maximum total polling rate for the rows that devices watch. */
  readonly pollsPerSecond: number;
  /** Delay before a changed row is read again. It should exceed the longest time that a request can be in flight. */
  readonly rereadMs: number;
  /** Minimum interval between two reads of an unchanged row. */
  readonly recheckMs: number;
  /** Maximum total rate of those reads, in items. It applies separately to the devices' rows and to the others. */
  readonly recheckedPerSecond: number;
  readonly callTimeoutMs: number;
  /** A watch fails after this long without a response. */
  readonly patienceMs: number;
}

export const defaultWatchPolicy: WatchPolicy = {
  pollMs: 250,
  pollsPerSecond: 400,
  rereadMs: 3_000,
  recheckMs: 10_000,
  recheckedPerSecond: 5_000,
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

/** Rows that share the rate limits and the memory budgets. */
interface RowGroup {
  readonly partitions: Partitions;
  readonly clock: Clock;
  readonly policy: WatchPolicy;
  readonly rows: Map<string, WatchedRow>;
  /** The sum over all rows. */
  itemCount: number;
  readonly newCopy: () => RowCopy;
  /** Makes a read of a long row wait until it may run. */
  readonly admit: <T>(read$: Observable<T>) => Observable<T>;
}

interface Look extends RowRead {
  /** The new watchers that had subscribed when the read began. It includes every write that their sessions have on a quorum. */
  readonly joined: readonly Subscriber<RowEvent>[];
}

export class RowWatches {
  readonly #forDevices: RowGroup;
  readonly #forProcess: RowGroup;

  constructor(
    partitions: Partitions,
    private readonly clock: Clock,
    policy: WatchPolicy,
  ) {
    const budget = new MemoryBudget(BUDGET_BYTES);
    // Devices often connect together, and those that arrive during this delay share the read.
    const delay$ = new Observable<void>((subscriber) => clock.after(policy.pollMs, () => subscriber.next())).pipe(take(1));
    const admit: RowGroup['admit'] = (read$) => {
      const claim = budget.claim();
      return delay$.pipe(
        concatMap(() => claim.reserve(LONG_ROW_BYTES)),
        concatMap(() => read$),
        finalize(() => claim.hold(0)),
      );
    };
    const common = { partitions, clock, policy, itemCount: 0 };
    this.#forDevices = { ...common, rows: new Map(), newCopy: () => new RowCopy(), admit };
    this.#forProcess = {
      ...common,
      policy: { ...policy, pollsPerSecond: Infinity },
      rows: new Map(),
      newCopy: () => new RowCopy(new TextBudget(Infinity)),
      admit: (read$) => read$,
    };
  }

  /**
   * Sends every subscriber the whole row first, because Cassandra cannot tell what has been removed since an earlier watch. Fails
   * with STORE_READ_TIMEOUT at the deadline, with STORE_QUORUM_UNAVAILABLE after `patienceMs` without a response, and with
   * WATCH_LIMIT if there is no memory for the copy of the row.
   * @param isForDevice false exempts the watch from the devices' rate limits and from the memory budgets; a migration relies on
   *   gateways seeing settings changes promptly
   */
  watch(key: RowKey, deadlineMs: number, isForDevice: boolean): Observable<RowEvent> {
    const { clock } = this;
    const group = isForDevice ? this.#forDevices : this.#forProcess;
    return new Observable<RowEvent>((subscriber) => {
      const late = (): void => subscriber.error(new TriptychError('STORE_READ_TIMEOUT', 'the deadline of the watch passed'));
      if (deadlineMs !== Infinity) subscriber.add(clock.after(Math.max(0, deadlineMs - clock.monotonicMs()), late));
      (group.rows.get(idOf(key)) ?? new WatchedRow({ table: key.table, row: key.row }, group)).join(subscriber);
    }).pipe(detached);
  }
}

const idOf = ({ table, row }: RowKey): string => `${table}\0${row}`;

/** Belongs to its group until its last watcher leaves. */
class WatchedRow {
  /** The watchers that have the state of the copy. */
  readonly #watchers = new Set<Subscriber<RowEvent>>();
  readonly #newcomers = new Set<Subscriber<RowEvent>>();
  readonly #copy: RowCopy;
  #stamp = -1;
  #itemCount = 0;
  #rereadAtMs = 0;
  #respondedAtMs: number;
  #looking: Subscription | null = null;
  #cancelNext: Cancel = () => {};

  constructor(
    private readonly key: RowKey,
    private readonly group: RowGroup,
  ) {
    this.#copy = group.newCopy();
    this.#respondedAtMs = group.clock.monotonicMs();
    group.rows.set(idOf(key), this);
  }

  join(subscriber: Subscriber<RowEvent>): void {
    this.#newcomers.add(subscriber);
    subscriber.add(() => {
      this.#newcomers.delete(subscriber);
      this.#watchers.delete(subscriber);
      if (!this.#isWatched) this.#close();
    });
    if (this.#looking === null) this.#look();
  }

  get #isWatched(): boolean {
    return this.#watchers.size + this.#newcomers.size > 0;
  }

  #close(): void {
    const { rows } = this.group;
    if (rows.get(idOf(this.key)) === this) rows.delete(idOf(this.key));
    this.#count(0);
    this.#copy.release();
    this.#cancelNext();
    this.#looking?.unsubscribe();
  }

  #count(itemCount: number): void {
    this.group.itemCount += itemCount - this.#itemCount;
    this.#itemCount = itemCount;
  }

  #look(): void {
    if (!this.#isWatched) return;
    const { clock, policy, rows } = this.group;
    const isDue = clock.monotonicMs() >= this.#rereadAtMs;
    const lookLater = (): void => {
      this.#looking = null;
      const intervalMs = Math.max(policy.pollMs, (1_000 * rows.size) / policy.pollsPerSecond);
      if (this.#isWatched) this.#cancelNext = clock.after(intervalMs, () => this.#look());
    };
    this.#cancelNext();
    const looking = (this.#looking = new Subscription());
    looking.add(
      (isDue || this.#newcomers.size > 0 ? this.#read() : this.#readIfChanged()).subscribe({
        next: (look) => this.#show(look, isDue),
        error: (cause: unknown) => {
          if (clock.monotonicMs() - this.#respondedAtMs < policy.patienceMs) return lookLater();
          const message = 'no replica of the list has responded for several seconds';
          this.#fail(new TriptychError('STORE_QUORUM_UNAVAILABLE', message, {}, { cause }));
        },
        complete: () => {
          this.#respondedAtMs = clock.monotonicMs();
          if (this.#newcomers.size > 0) this.#look();
          else lookLater();
        },
      }),
    );
  }

  #readIfChanged(): Observable<Look> {
    const { partitions, clock, policy } = this.group;
    const call: PartitionCall = { consistency: 'LOCAL_QUORUM', timeoutMs: policy.callTimeoutMs };
    return partitions.readItems(this.key, [], call).pipe(
      within(clock, call.timeoutMs, readTimeout),
      concatMap(({ head }) => (head.stamp === this.#stamp ? EMPTY : this.#read())),
    );
  }

  #read(): Observable<Look> {
    const { partitions, clock, policy, admit } = this.group;
    const readUpTo = (limit: number, timeoutMs: number): Observable<Look & { readonly isWhole: boolean }> =>
      defer(() => {
        const joined = [...this.#newcomers];
        return partitions.readRow(this.key, limit, { consistency: 'LOCAL_QUORUM', timeoutMs }).pipe(
          within(clock, timeoutMs, readTimeout),
          map((row) => ({ ...row, joined })),
        );
      });
    const long$ = defer(() => admit(readUpTo(WHOLE_ROW, LONG_READ_FACTOR * policy.callTimeoutMs)));
    if (this.#itemCount > SHORT_ROW) return long$;
    return readUpTo(SHORT_ROW, policy.callTimeoutMs).pipe(concatMap((look) => (look.isWhole ? of(look) : long$)));
  }

  #show({ head: { stamp }, items: stored, joined }: Look, isDue: boolean): void {
    const { clock, policy } = this.group;
    const items = stored.map(withDigest).sort(comparePlaces);
    const changes = changesBetween(this.#copy.read(), items);
    this.#count(items.length);
    try {
      if (changes.length > 0) this.#copy.replace(items);
    } catch (error) {
      return this.#fail(error);
    }
    const recheckMs = Math.max(policy.recheckMs, (1_000 * this.group.itemCount) / policy.recheckedPerSecond);
    if (stamp !== this.#stamp || changes.length > 0) this.#rereadAtMs = clock.monotonicMs() + policy.rereadMs;
    else if (isDue) this.#rereadAtMs = clock.monotonicMs() + recheckMs;
    this.#stamp = stamp;

    const seen = encodeSeen({ stamp, pending: 0 });
    if (changes.length > 0) for (const watcher of this.#watchers) watcher.next({ kind: 'changes', changes, seen });
    let whole: RowEvent | undefined;
    for (const newcomer of joined) {
      if (!this.#newcomers.delete(newcomer)) continue;
      this.#watchers.add(newcomer);
      newcomer.next((whole ??= { kind: 'full', items: items.map(wholeItem), seen }));
    }
  }

  /** The row leaves its group first, so that a watcher that retries at once starts afresh. */
  #fail(error: unknown): void {
    this.#close();
    for (const subscriber of [...this.#watchers, ...this.#newcomers]) subscriber.error(error);
  }
}
