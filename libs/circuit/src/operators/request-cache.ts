/**
 * Caches results within one request. All callers of the same key share one subscription. The cache is discarded with the request,
 * so it needs no eviction or expiry. Source: Hystrix's request cache.
 *
 * Errors are forwarded but not cached. If all callers unsubscribe before the first value, the call is torn down. After the first
 * value, the call runs to completion, because `first` and `firstValueFrom` unsubscribe at that point and later callers still need
 * the result.
 */
import { ContextObservable } from '@app/caller-context';
import { InvariantViolation } from '@app/contracts';
import { type AsyncContext, captureAsyncContext } from '@app/time';
import { from, type Observable, type Observer, type Subscriber, Subscription } from 'rxjs';
import { assertCounts } from '../circuit-policy.js';

/** Limits the keys, and the values per key, that a `RequestCache` holds during one request. */
export interface RequestCachePolicy {
  /** Maximum number of cached keys, >= 1. Further keys are not cached. */
  readonly entriesMax: number;
  /** Maximum number of values per key, >= 1. A longer stream fails, because it would be buffered without bound. */
  readonly valuesMax: number;
}

/** Enough for several times the 150 or so lookups of a page. */
export const perRequest: RequestCachePolicy = Object.freeze({ entriesMax: 1_000, valuesMax: 1_000 });

export class RequestCache<K> {
  readonly #calls = new Map<K, SharedCall<unknown>>();
  readonly #counts = { asked: 0, called: 0 };

  /** @throws InvariantViolation on an invalid policy */
  constructor(private readonly policy: RequestCachePolicy = perRequest) {
    assertCounts({ entriesMax: policy.entriesMax, valuesMax: policy.valuesMax });
  }

  /**
   * Returns the result for `key`. Cold; only the first subscriber triggers `call`. All calls for one key must have the same type.
   * Unsubscribing tears down the call if it has no other subscriber and has not emitted yet. Errors: the call's errors, and
   * InvariantViolation if it emits more than `valuesMax` values.
   */
  get<T>(key: K, call: () => Observable<T>): Observable<T> {
    return new ContextObservable<T>((subscriber) => {
      this.#counts.asked++;
      const context = captureAsyncContext();
      const known = this.#calls.get(key);
      if (known !== undefined) return known.join(subscriber, context);
      this.#counts.called++;
      const hasRoom = this.#calls.size < this.policy.entriesMax;
      const shared = new SharedCall<unknown>(context, this.policy.valuesMax, hasRoom ? () => this.#calls.delete(key) : null);
      if (hasRoom) this.#calls.set(key, shared);
      shared.join(subscriber, context);
      shared.begin(call);
    });
  }

  /** @internal Whether a subscriber of `key` would join an earlier call. */
  has(key: K): boolean {
    return this.#calls.has(key);
  }

  /** Invalidates a key, for example after a write. Current subscribers still receive the result of the old call. */
  forget(key: K): void {
    const call = this.#calls.get(key);
    this.#calls.delete(key);
    call?.forgotten();
  }

  /**
   * Empties the cache at the end of the request, and tears down calls that have no subscribers. An endless call without
   * subscribers would otherwise never stop.
   */
  clear(): void {
    for (const key of [...this.#calls.keys()]) this.forget(key);
  }

  /** Returns the cumulative number of lookups, and of the calls that they caused. */
  statistics(): { readonly asked: number; readonly called: number } {
    return { ...this.#counts };
  }
}

interface Waiter<T> {
  readonly subscriber: Subscriber<T>;
  readonly context: AsyncContext;
}

/**
 * One call and its subscribers, each of which is notified in its own async context. A page makes dozens of these, and `share` with a
 * `ReplaySubject` would need five subscriptions for each.
 */
class SharedCall<T> extends Subscription implements Observer<T> {
  readonly #values: T[] = [];
  readonly #waiters = new Set<Waiter<T>>();
  /** Null until the call has ended. */
  #tellEnd: ((subscriber: Subscriber<T>) => void) | null = null;

  /**
   * @param context the first caller's context, in which the call is torn down
   * @param evict null while the call is not cached
   */
  constructor(
    private readonly context: AsyncContext,
    private readonly valuesMax: number,
    private evict: (() => void) | null,
  ) {
    super();
  }

  begin(call: () => Observable<T>): void {
    if (this.closed) return;
    try {
      from(call()).subscribe(this);
    } catch (error) {
      this.error(error);
    }
  }

  join(subscriber: Subscriber<T>, context: AsyncContext): void {
    const tellEnd = this.#tellEnd;
    const waiter = { subscriber, context };
    if (tellEnd === null) this.#waiters.add(waiter);
    subscriber.add(() => {
      if (this.#tellEnd !== null) return;
      this.#waiters.delete(waiter);
      this.#endIfUnused();
    });
    for (const value of [...this.#values]) subscriber.next(value);
    tellEnd?.(subscriber);
  }

  forgotten(): void {
    this.evict = null;
    this.#endIfUnused();
  }

  next(value: T): void {
    if (this.#tellEnd !== null) return;
    if (this.#values.length === this.valuesMax)
      return this.error(new InvariantViolation(`a request cache received a stream of more than ${this.valuesMax} values`));
    this.#values.push(value);
    this.#notify((subscriber) => subscriber.next(value));
  }

  error(error: unknown): void {
    this.#end(false, (subscriber) => subscriber.error(error));
  }

  complete(): void {
    this.#end(true, (subscriber) => subscriber.complete());
  }

  #endIfUnused(): void {
    if (this.#waiters.size === 0 && (this.evict === null || this.#values.length === 0)) this.#end(false, () => {});
  }

  /** An incomplete call is evicted before any subscriber is notified, so that a retry makes a new call. */
  #end(isComplete: boolean, tell: (subscriber: Subscriber<T>) => void): void {
    if (this.#tellEnd !== null) return;
    this.#tellEnd = tell;
    if (!isComplete) this.evict?.();
    try {
      this.#notify(tell);
    } finally {
      this.#waiters.clear();
      this.context.runInAsyncScope(() => this.unsubscribe());
    }
  }

  #notify(tell: (subscriber: Subscriber<T>) => void): void {
    for (const { subscriber, context } of [...this.#waiters])
      if (!subscriber.closed) context.runInAsyncScope(tell, null, subscriber);
  }
}
