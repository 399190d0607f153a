/**
 * Combines many lookups of one key each into one call for many keys: 150 film lookups of a page become a handful of calls. The
 * first lookup opens a batch, which is sent when its window ends, or at once when it is full.
 *
 * Each caller gets its own result or error, and fails alone at its own deadline. A caller who leaves before the batch is sent takes
 * its key along; when nobody waits any more, the batch is torn down. So the batch carries the LATEST deadline of its callers: with
 * the earliest, a patient caller would fail with an impatient one, and nothing is wasted when all leave early.
 *
 * A batch has one context: the most urgent priority of its callers, and the trace id and principal of the first. Callers with
 * different principals are therefore never in one batch, unless `groupOf` says so.
 *
 * Source: Hystrix's request collapser (10 ms window) and DataLoader (one tick). Refused: answering a caller from a batch that was
 * already sent; that is the request cache's job.
 */
import { TriptychError, assert, type CallContext, type Priority } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { Observable, Subscription, defer } from 'rxjs';
import { assertCounts, isDuration } from '../circuit-policy.js';
import { Attempt, type AttemptListener } from './attempt.js';
import { deadlineError } from './with-timeout.js';

export interface CollapsePolicy {
  /** From the first lookup until the batch is sent, ms, >= 0; 0 gathers the lookups of one turn of the event loop. */
  readonly windowMs: number;
  /** Different keys per batch, a count >= 1; a full batch is sent at once. */
  readonly keysMax: number;
}

/** For the lookups of one page: made in one turn, or within the few milliseconds in which its rows arrive. */
export const pageLookups: CollapsePolicy = Object.freeze({ windowMs: 2, keysMax: 50 });

/** The result for one key. A key without one has failed when the batch completes. */
export type BatchEntry<K, V> = { readonly key: K; readonly value: V } | { readonly key: K; readonly error: unknown };

/**
 * The call for many keys. It may emit entries one by one, and each caller is answered when its own arrives. An error fails all who
 * still wait. Torn down when nobody waits any more, even because all were answered.
 * @param keys at least one, all different, in the order they were first asked for
 */
export type BatchCall<K, V> = (keys: readonly K[], context: CallContext) => Observable<BatchEntry<K, V>>;

/** Counts since the collapser was made; `callers / batches` is what collapsing saves. */
export interface CollapseStatistics {
  readonly callers: number;
  readonly batches: number;
  readonly keys: number;
}

export class Collapser<K extends string | number, V> {
  /** Batches not yet sent, by group. */
  readonly #gathering = new Map<string, Batch<K, V>>();
  readonly #counts = { callers: 0, batches: 0, keys: 0 };

  /** @throws InvariantViolation on an invalid policy */
  constructor(
    private readonly policy: CollapsePolicy,
    private readonly clock: Clock,
    private readonly batchCall: BatchCall<K, V>,
    private readonly groupOf: (context: CallContext) => string = ({ principal }) => `${principal.kind}/${principal.name}`,
  ) {
    assert(policy.windowMs === 0 || isDuration(policy.windowMs), `windowMs must be 0 or a duration, is ${policy.windowMs}`);
    assertCounts({ keysMax: policy.keysMax });
  }

  /**
   * Looks up one key. Cold: one value, then completion. Unsubscribing leaves the batch. Errors: that of its entry or of the batch;
   * DEADLINE_EXCEEDED {lateMs} at the caller's deadline; INTERNAL {key} when the batch completes without an entry for it.
   */
  load(key: K, context: CallContext): Observable<V> {
    return new Observable<V>((subscriber) => {
      const onValue = (value: V): void => {
        subscriber.next(value);
        subscriber.complete();
      };
      const caller = { key, context, onValue, onError: (error: unknown) => subscriber.error(error) };
      const batch = this.#join(caller);
      subscriber.add(() => batch?.leave(caller));
    });
  }

  /** Looks up several keys and emits their values once, in order. Much cheaper than `load` for each. Fails with the first error. */
  loadAll(keys: readonly K[], context: CallContext): Observable<readonly V[]> {
    return new Observable<readonly V[]>((subscriber) => {
      const values = new Array<V>(keys.length);
      let awaited = keys.length;
      const onError = (error: unknown): void => subscriber.error(error);
      const onValueAt =
        (at: number) =>
        (value: V): void => {
          values[at] = value;
          awaited--;
          if (awaited === 0) finish();
        };
      const finish = (): void => {
        subscriber.next(values);
        subscriber.complete();
      };
      if (awaited === 0) return finish();
      const joined: { readonly batch: Batch<K, V> | null; readonly caller: Caller<K, V> }[] = [];
      subscriber.add(() => {
        for (const { batch, caller } of joined) batch?.leave(caller);
      });
      for (const [at, key] of keys.entries()) {
        if (subscriber.closed) return;
        const caller = { key, context, onValue: onValueAt(at), onError };
        const batch = this.#join(caller);
        joined.push({ batch, caller });
        // It failed while joining, before the teardown knew of this caller.
        if (subscriber.closed) batch?.leave(caller);
      }
    });
  }

  statistics(): CollapseStatistics {
    return { ...this.#counts };
  }

  /** Returns null when the deadline has passed; the caller has failed then. */
  #join(caller: Caller<K, V>): Batch<K, V> | null {
    const nowMs = this.clock.monotonicMs();
    this.#counts.callers++;
    if (nowMs >= caller.context.deadlineMs) {
      caller.onError(deadlineError(nowMs - caller.context.deadlineMs));
      return null;
    }
    const group = this.groupOf(caller.context);
    const batch = this.#gathering.get(group) ?? this.#open(group);
    batch.add(caller);
    if (batch.keyCount >= this.policy.keysMax) batch.send();
    return batch;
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

interface Caller<K, V> {
  readonly key: K;
  readonly context: CallContext;
  readonly onValue: (value: V) => void;
  readonly onError: (error: unknown) => void;
}

class Batch<K, V> implements AttemptListener<BatchEntry<K, V>> {
  readonly #waiting = new Map<K, Set<Caller<K, V>>>();
  readonly #call = new Subscription();
  #cancelWindow: Cancel | null = null;
  #cancelDeadline: Cancel | null = null;
  #deadlineTimerMs = Infinity;

  /** @param closed called when nobody may join any more */
  constructor(
    private readonly clock: Clock,
    private readonly batchCall: BatchCall<K, V>,
    private readonly closed: () => void,
  ) {}

  get keyCount(): number {
    return this.#waiting.size;
  }

  add(caller: Caller<K, V>): void {
    const { key, context } = caller;
    const callers = this.#waiting.get(key);
    if (callers === undefined) this.#waiting.set(key, new Set([caller]));
    else callers.add(caller);
    this.#watchDeadline(context.deadlineMs);
  }

  sendAfter(windowMs: number): void {
    this.#cancelWindow = this.clock.after(windowMs, () => this.send());
  }

  send(): void {
    this.#stopWindow();
    this.closed();
    const keys = [...this.#waiting.keys()];
    const context = contextOf(this.#callers().map((caller) => caller.context));
    new Attempt(this).begin(
      defer(() => this.batchCall(keys, context)),
      this.#call,
    );
  }

  onValue(entry: BatchEntry<K, V>): void {
    for (const caller of this.#take(entry.key)) {
      if ('error' in entry) caller.onError(entry.error);
      else caller.onValue(entry.value);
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

  /** Removes and returns those who wait for `key`. Ends the call if they were the last, before they are answered. */
  #take(key: K): Iterable<Caller<K, V>> {
    const callers = this.#waiting.get(key) ?? [];
    this.#waiting.delete(key);
    this.#endWhenEmpty();
    return callers;
  }

  leave(caller: Caller<K, V>): void {
    const callers = this.#waiting.get(caller.key);
    if (callers === undefined || !callers.delete(caller) || callers.size > 0) return;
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

  /** One timer for the earliest deadline; it may fire for a caller who has left. */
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
    const late: Caller<K, V>[] = [];
    for (const caller of this.#callers()) {
      if (caller.context.deadlineMs <= nowMs) late.push(caller);
      else this.#watchDeadline(caller.context.deadlineMs);
    }
    for (const caller of late) {
      this.leave(caller);
      caller.onError(deadlineError(nowMs - caller.context.deadlineMs));
    }
  }

  #callers(): Caller<K, V>[] {
    return [...this.#waiting.values()].flatMap((callers) => [...callers]);
  }

  #stopWindow(): void {
    this.#cancelWindow?.();
    this.#cancelWindow = null;
  }
}

const MOST_URGENT_FIRST: readonly Priority[] = ['write', 'read', 'prefetch', 'background'];

/** The context of a batch. @param contexts of its callers, at least one, in the order they joined */
function contextOf(contexts: readonly CallContext[]): CallContext {
  return {
    ...contexts[0]!,
    deadlineMs: contexts.reduce((latestMs, { deadlineMs }) => Math.max(latestMs, deadlineMs), 0),
    priority:
      MOST_URGENT_FIRST.find((priority) => contexts.some((context) => context.priority === priority)) ?? contexts[0]!.priority,
  };
}
