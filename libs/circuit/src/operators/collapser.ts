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
import { type Cancel, type Clock, emptyAsyncContext, InFlightMap } from '@app/time';
import { defer, map, Observable, type Subscriber, Subscription } from 'rxjs';
import { assertCounts, isDuration } from '../circuit-policy.js';
import { Attempt, type AttemptListener } from './attempt.js';
import { deadlineError } from './with-timeout.js';

/** Determines when collected lookups are sent as one batch: after `windowMs`, or at `keysMax` keys. */
export interface CollapsePolicy {
  /** Time from the first lookup until the batch is sent, in ms, >= 0. With 0, a batch covers one turn of the event loop. */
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

/** A batch call may also emit many entries at once, which is much cheaper. */
type Entries<K, V> = BatchEntry<K, V> | BatchEntry<K, V>[];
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
      const lookup = new Lookup<K, V>(subscriber, context, keys.length);
      if (keys.length === 0) return lookup.finish();
      this.#counts.callers += keys.length;
      const lateMs = this.clock.monotonicMs() - context.deadlineMs;
      // A deadline that is not a number would become that of the whole batch.
      if (!(lateMs < 0)) throw deadlineError(lateMs);
      const group = this.groupOf(context);
      subscriber.add(lookup);
      for (let at = 0, batch: Batch<K, V> | undefined; at < keys.length && !subscriber.closed; at++) {
        batch ??= this.#gathering.get(group) ?? this.#open(group);
        const caller = { key: keys[at]!, at, lookup, batch };
        lookup.callers.push(caller);
        batch.add(caller);
        if (batch.keyCount < this.policy.keysMax) continue;
        batch.send();
        batch = undefined;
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

/** One key of a lookup. */
interface Caller<K, V> {
  readonly key: K;
  readonly at: number;
  readonly lookup: Lookup<K, V>;
  readonly batch: Batch<K, V>;
}

class Lookup<K, V> {
  readonly callers: Caller<K, V>[] = [];
  readonly #values: V[];

  constructor(
    readonly subscriber: Subscriber<readonly V[]>,
    readonly context: CallContext,
    private awaited: number,
  ) {
    this.#values = new Array<V>(awaited);
  }

  receive(at: number, value: V): void {
    this.#values[at] = value;
    if (--this.awaited === 0) this.finish();
  }

  finish(): void {
    this.subscriber.next(this.#values);
    this.subscriber.complete();
  }

  unsubscribe(): void {
    if (this.awaited > 0) for (const caller of this.callers) caller.batch.leave(caller);
  }
}

class Batch<K, V> implements AttemptListener<Entries<K, V>> {
  readonly #waiting = new Map<K, Caller<K, V>[]>();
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
    return this.#waiting.size;
  }

  add(caller: Caller<K, V>): void {
    const { key, lookup } = caller;
    const callers = this.#waiting.get(key);
    if (callers === undefined) this.#waiting.set(key, [caller]);
    else callers.push(caller);
    this.#watchDeadline(lookup.context.deadlineMs);
  }

  sendAfter(windowMs: number): void {
    this.#cancelWindow = this.clock.after(windowMs, () => this.send());
  }

  send(): void {
    this.#stopWindow();
    this.closed();
    const keys = [...this.#waiting.keys()];
    const context = contextOf(this.#lookups().map((lookup) => lookup.context));
    const entries$ = defer(() => this.batchCall(keys, context));
    emptyAsyncContext().runInAsyncScope(() => new Attempt(this).begin(entries$, this.#call));
  }

  onValue(entry: Entries<K, V>): void {
    if (Array.isArray(entry)) return entry.forEach((one) => this.onValue(one));
    for (const { lookup, at } of this.#take(entry.key)) {
      if ('error' in entry) lookup.subscriber.error(entry.error);
      else lookup.receive(at, entry.value);
    }
  }

  onError(error: unknown): void {
    for (const key of [...this.#waiting.keys()]) this.onValue({ key, error });
  }

  onComplete(): void {
    for (const key of [...this.#waiting.keys()]) {
      this.onValue({
        key,
        error: new TriptychError('INTERNAL', 'a batch completed without an entry for one of its keys', { key: String(key) }),
      });
    }
  }

  /**
   * Removes and returns the callers of `key`. If no other callers remain, the batch call is torn down before these callers are
   * notified.
   */
  #take(key: K): readonly Caller<K, V>[] {
    const callers = this.#waiting.get(key) ?? [];
    this.#waiting.delete(key);
    this.#endWhenEmpty();
    return callers;
  }

  leave(caller: Caller<K, V>): void {
    const callers = this.#waiting.get(caller.key);
    const at = callers?.indexOf(caller) ?? -1;
    if (at < 0) return;
    callers!.splice(at, 1);
    if (callers!.length > 0) return;
    this.#waiting.delete(caller.key);
    this.#endWhenEmpty();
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
    for (const callers of this.#waiting.values()) for (const { lookup } of callers) lookups.add(lookup);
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
