/**
 * Combines single-key lookups into batch calls, so that the 150 film lookups of a page become a handful of calls. The first
 * lookup opens a batch, which is sent when its window ends or it is full.
 *
 * Each caller receives its own result or error, and times out at its own deadline. If a caller unsubscribes before the batch is
 * sent, its key is removed. When no caller is left, the batch is torn down.
 *
 * The batch uses the latest of its callers' deadlines, because an earlier one would fail callers that still have time. This
 * wastes no work: if all callers unsubscribe early, the batch is torn down anyway.
 *
 * A batch has a single context. It takes the highest priority among the callers, and the trace id and principal of the first
 * caller. Callers with different principals therefore get separate batches, unless `groupOf` combines them.
 *
 * A caller never joins a batch that has already been sent; the request cache covers that case. Sources: Hystrix's request
 * collapser (10 ms window) and DataLoader (one tick).
 */
import { inCallerContext } from '@app/caller-context';
import { TriptychError, assert, type CallContext, type Priority } from '@app/contracts';
import { type Cancel, type Clock, InFlightMap, outsideCallers } from '@app/time';
import { defer, map, Observable, type Subscriber, Subscription } from 'rxjs';
import { assertCounts, isDuration } from '../circuit-policy.js';
import { Attempt, type AttemptListener } from './attempt.js';
import { deadlineError } from './with-timeout.js';

/** Determines when collected lookups are sent as one batch: after `windowMs`, or at `keysMax` keys. */
export interface CollapsePolicy {
  /** Time from the first lookup until the batch is sent, in ms, >= 0. With 0, a batch covers one iteration of the event loop. */
  readonly windowMs: number;
  /** Maximum number of distinct keys in a batch, >= 1. A full batch is sent immediately. */
  readonly keysMax: number;
}

/** For the lookups of one page. They are all made within a few milliseconds, as the page's rows arrive. */
export const pageLookups: CollapsePolicy = Object.freeze({ windowMs: 2, keysMax: 50 });

/** The result for one key. If the batch completes without an entry for a key, that lookup fails. */
export type BatchEntry<K, V> = { readonly key: K; readonly value: V } | { readonly key: K; readonly error: unknown };

/**
 * Looks up a batch of keys. Each caller receives its entry as soon as it is emitted, and an error fails all callers that are
 * still waiting. The call is torn down when no caller is waiting, including when all have received their entries.
 * It runs in the async context of none of its callers, even if it has only one, so that it behaves the same under load.
 * @param keys one or more distinct keys, in the order in which they were first requested
 */
export type BatchCall<K, V> = (keys: readonly K[], context: CallContext) => Observable<BatchEntry<K, V>>;

/** A batch call may also emit many entries at once, or one value for all keys. A batch then costs almost nothing per key. */
type Entries<K, V> = BatchEntry<K, V> | BatchEntry<K, V>[] | { readonly forAllKeys: V };
type BulkCall<K, V> = (keys: readonly K[], context: CallContext) => Observable<Entries<K, V>>;

/** Cumulative counts. `callers / batches` is the factor by which batching reduces the calls. */
export interface CollapseStatistics {
  readonly callers: number;
  readonly batches: number;
  readonly keys: number;
}

export class Collapser<K extends string | number, V> {
  /** Batches not yet sent, by group. */
  readonly #gathering = new InFlightMap<string, Batch<K, V>>();
  readonly #counts = { callers: 0, batches: 0, keys: 0 };

  /** @throws InvariantViolation on an invalid policy */
  constructor(
    private readonly policy: CollapsePolicy,
    private readonly clock: Clock,
    private readonly batchCall: BulkCall<K, V>,
    private readonly groupOf: (context: CallContext) => string = ({ principal }) => `${principal.kind}/${principal.name}`,
  ) {
    assert(policy.windowMs === 0 || isDuration(policy.windowMs), `windowMs must be 0 or a duration, got ${policy.windowMs}`);
    assertCounts({ keysMax: policy.keysMax });
  }

  /**
   * Looks up one key. Cold; it emits one value and completes, and unsubscribing removes the caller from the batch. Errors: the
   * error of the entry or the batch; DEADLINE_EXCEEDED {lateMs} at the caller's deadline; INTERNAL {key} if the batch completes
   * without an entry for the key.
   */
  load(key: K, context: CallContext): Observable<V> {
    return this.loadAll([key], context).pipe(map(([value]) => value as V));
  }

  /** Emits the values of all keys in order, or fails with the first error. Much cheaper than one `load` per key. */
  loadAll(keys: readonly K[], context: CallContext): Observable<readonly V[]> {
    return new Observable<readonly V[]>((subscriber) => {
      const lookup = new Lookup<K, V>(subscriber, context, [...keys]);
      if (keys.length === 0) return lookup.finish();
      this.#counts.callers += keys.length;
      const lateMs = this.clock.monotonicMs() - context.deadlineMs;
      // A deadline that is not a number would become that of the whole batch.
      if (!(lateMs < 0)) throw deadlineError(lateMs);
      const group = this.groupOf(context);
      subscriber.add(lookup);
      for (let from = 0; from < keys.length && !subscriber.closed;) {
        const batch = this.#gathering.get(group) ?? this.#open(group);
        from = batch.add(lookup, from, this.policy.keysMax);
        if (batch.keyCount >= this.policy.keysMax) batch.send();
      }
    }).pipe(inCallerContext);
  }

  statistics(): CollapseStatistics {
    return { ...this.#counts };
  }

  #open(group: string): Batch<K, V> {
    const batch: Batch<K, V> = new Batch(
      this.clock,
      (keys, context) => {
        this.#counts.batches++;
        this.#counts.keys += keys.length;
        return this.batchCall(keys, context);
      },
      () => {
        if (this.#gathering.get(group) === batch) this.#gathering.delete(group);
      },
    );
    this.#gathering.set(group, batch);
    batch.sendAfter(this.policy.windowMs);
    return batch;
  }
}

/** The keys of a lookup that are in one batch: those at `from` and up to, but not including, `to`. */
interface Slice<K, V> {
  readonly lookup: Lookup<K, V>;
  readonly batch: Batch<K, V>;
  readonly from: number;
  readonly to: number;
}

class Lookup<K, V> {
  readonly slices: Slice<K, V>[] = [];
  readonly #values: V[];
  #awaited: number;

  constructor(
    readonly subscriber: Subscriber<readonly V[]>,
    readonly context: CallContext,
    readonly keys: readonly K[],
  ) {
    this.#awaited = keys.length;
    this.#values = new Array<V>(keys.length);
  }

  receive({ from, to }: Slice<K, V>, value: V): void {
    this.#values.fill(value, from, to);
    this.#awaited -= to - from;
    if (this.#awaited === 0) this.finish();
  }

  finish(): void {
    this.subscriber.next(this.#values);
    this.subscriber.complete();
  }

  unsubscribe(): void {
    if (this.#awaited > 0) for (const slice of this.slices) slice.batch.leave(slice);
  }
}

class Batch<K, V> implements AttemptListener<Entries<K, V>> {
  #waiting = new Set<Slice<K, V>>();
  /** How often the waiting slices contain each key. It is not needed once the batch has been sent. */
  readonly #keys = new Map<K, number>();
  /** Undefined until the batch call emits the entry of a single key. */
  #slicesOfKey: Map<K, Slice<K, V>[]> | undefined;
  readonly #call = new Subscription();
  #cancelWindow: Cancel | null = null;
  #cancelDeadline: Cancel | null = null;
  #deadlineTimerMs = Infinity;

  /** @param closed called when the batch stops accepting callers */
  constructor(
    private readonly clock: Clock,
    private readonly batchCall: BulkCall<K, V>,
    private readonly closed: () => void,
  ) {}

  get keyCount(): number {
    return this.#keys.size;
  }

  /** Adds the lookup's keys from `from` on, until the batch is full. Returns the index of the first key that was not added. */
  add(lookup: Lookup<K, V>, from: number, keysMax: number): number {
    const { keys, context } = lookup;
    let to = from;
    for (; to < keys.length && this.#keys.size < keysMax; to++) this.#keys.set(keys[to]!, (this.#keys.get(keys[to]!) ?? 0) + 1);
    this.#wait({ lookup, batch: this, from, to });
    this.#watchDeadline(context.deadlineMs);
    return to;
  }

  sendAfter(windowMs: number): void {
    this.#cancelWindow = this.clock.after(windowMs, () => this.send());
  }

  send(): void {
    this.#stopWindow();
    this.closed();
    const keys = [...this.#keys.keys()];
    const context = contextOf(this.#lookups().map((lookup) => lookup.context));
    const entries$ = defer(() => this.batchCall(keys, context));
    outsideCallers.runInAsyncScope(() => new Attempt(this).begin(entries$, this.#call));
  }

  onValue(entry: Entries<K, V>): void {
    if (Array.isArray(entry)) return entry.forEach((one) => this.onValue(one));
    if (!('key' in entry)) {
      for (const slice of this.#take(this.#waiting)) slice.lookup.receive(slice, entry.forAllKeys);
      return;
    }
    for (const slice of this.#take((this.#slicesOfKey ??= this.#splitByKey()).get(entry.key) ?? [])) {
      if ('error' in entry) slice.lookup.subscriber.error(entry.error);
      else slice.lookup.receive(slice, entry.value);
    }
  }

  onError(error: unknown): void {
    for (const { lookup } of this.#take(this.#waiting)) lookup.subscriber.error(error);
  }

  onComplete(): void {
    for (const { lookup, from } of this.#take(this.#waiting)) {
      const key = String(lookup.keys[from]);
      lookup.subscriber.error(new TriptychError('INTERNAL', 'a batch completed without an entry for one of its keys', { key }));
    }
  }

  leave(slice: Slice<K, V>): void {
    if (!this.#waiting.delete(slice)) return;
    for (const key of slice.lookup.keys.slice(slice.from, slice.to)) {
      const count = this.#keys.get(key)! - 1;
      if (count === 0) this.#keys.delete(key);
      else this.#keys.set(key, count);
    }
    this.#endWhenEmpty();
  }

  #wait(slice: Slice<K, V>): void {
    this.#waiting.add(slice);
    slice.lookup.slices.push(slice);
  }

  /** Replaces the waiting slices with slices of one key each. */
  #splitByKey(): Map<K, Slice<K, V>[]> {
    const whole = this.#waiting;
    this.#waiting = new Set();
    const slicesOfKey = new Map<K, Slice<K, V>[]>();
    for (const { lookup, from, to } of whole)
      for (let at = from; at < to; at++) {
        const slice = { lookup, batch: this, from: at, to: at + 1 };
        const key = lookup.keys[at]!;
        if (!slicesOfKey.has(key)) slicesOfKey.set(key, []);
        slicesOfKey.get(key)!.push(slice);
        this.#wait(slice);
      }
    return slicesOfKey;
  }

  /** Removes and returns those of `slices` that are waiting. If no others remain, the batch call is torn down first. */
  #take(slices: Iterable<Slice<K, V>>): readonly Slice<K, V>[] {
    const taken = [...slices].filter((slice) => this.#waiting.delete(slice));
    this.#endWhenEmpty();
    return taken;
  }

  #endWhenEmpty(): void {
    if (this.#waiting.size > 0) return;
    this.#stopWindow();
    this.#cancelDeadline?.();
    this.closed();
    this.#call.unsubscribe();
  }

  /** Keeps one timer, for the earliest deadline. It may fire for a caller that has already unsubscribed. */
  #watchDeadline(deadlineMs: number): void {
    if (deadlineMs >= this.#deadlineTimerMs) return;
    this.#cancelDeadline?.();
    this.#deadlineTimerMs = deadlineMs;
    this.#cancelDeadline = this.clock.after(Math.max(0, deadlineMs - this.clock.monotonicMs()), () => this.#expire());
  }

  #expire(): void {
    const nowMs = this.clock.monotonicMs();
    this.#cancelDeadline = null;
    this.#deadlineTimerMs = Infinity;
    for (const lookup of this.#lookups()) {
      if (lookup.context.deadlineMs > nowMs) continue;
      lookup.unsubscribe();
      lookup.subscriber.error(deadlineError(nowMs - lookup.context.deadlineMs));
    }
    for (const { context } of this.#lookups()) this.#watchDeadline(context.deadlineMs);
  }

  #lookups(): Lookup<K, V>[] {
    const lookups = new Set<Lookup<K, V>>();
    for (const { lookup } of this.#waiting) lookups.add(lookup);
    return [...lookups];
  }

  #stopWindow(): void {
    this.#cancelWindow?.();
    this.#cancelWindow = null;
  }
}

const MOST_URGENT_FIRST: readonly Priority[] = ['write', 'read', 'prefetch', 'background'];

/**
 * Merges the contexts of a batch's callers. `contexts` must not be empty, and must be in the order in which the callers joined.
 */
function contextOf(contexts: readonly CallContext[]): CallContext {
  return {
    ...contexts[0]!,
    deadlineMs: contexts.reduce((latestMs, { deadlineMs }) => Math.max(latestMs, deadlineMs), 0),
    priority:
      MOST_URGENT_FIRST.find((priority) => contexts.some((context) => context.priority === priority)) ?? contexts[0]!.priority,
  };
}
