/**
 * Caches results within one request. All callers of the same key share one subscription. The cache is discarded with the request,
 * so it needs no eviction or expiry. Source: Hystrix's request cache.
 *
 * Errors are forwarded but not cached. If all callers unsubscribe before the first value, the call is torn down. After the first
 * value, the call runs to completion, because `first` and `firstValueFrom` unsubscribe at that point and later callers still need
 * the result.
 */
import { subscribeInContext } from '@app/caller-context';
import { InvariantViolation } from '@app/contracts';
import { Observable, ReplaySubject, Subject, defer, filter, share, startWith, type Observer, type Subscriber } from 'rxjs';
import { assertCounts } from '../circuit-policy.js';
import { ForwardingObserver } from '../forwarding-observer.js';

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
  readonly #answers = new Map<K, Observable<unknown>>();
  readonly #forgotten = new Subject<void>();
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
    return new Observable<T>((subscriber) => {
      this.#counts.asked++;
      subscribeInContext(this.#answer(key, call), subscriber);
    });
  }

  /** Invalidates a key, for example after a write. Current subscribers still receive the result of the old call. */
  forget(key: K): void {
    this.#answers.delete(key);
    this.#forgotten.next();
  }

  /**
   * Empties the cache at the end of the request, and tears down calls that have no subscribers. An endless call without
   * subscribers would otherwise never stop.
   */
  clear(): void {
    this.#answers.clear();
    this.#forgotten.next();
  }

  /** Returns the cumulative number of lookups, and of the calls that they caused. */
  statistics(): { readonly asked: number; readonly called: number } {
    return { ...this.#counts };
  }

  #answer<T>(key: K, call: () => Observable<T>): Observable<T> {
    const known = this.#answers.get(key);
    if (known !== undefined) return known as Observable<T>;
    let made: CachedCall<T> | undefined;
    const isKept = (): boolean => this.#answers.get(key) === shared$;
    const drop = (): void => void (isKept() && this.#answers.delete(key));
    const called$ = new Observable<T>((subscriber) => {
      this.#counts.called++;
      made = new CachedCall(subscriber, this.policy.valuesMax, drop);
      subscribeInContext(defer(call), made);
    });
    const isOfUse = (): boolean => made?.hasValue === true && isKept();
    const shared$: Observable<T> = called$.pipe(
      share({
        connector: () => new ReplaySubject<T>(),
        resetOnComplete: false,
        resetOnRefCountZero: () =>
          this.#forgotten.pipe(
            startWith(null),
            filter(() => !isOfUse()),
          ),
      }),
    );
    if (this.#answers.size < this.policy.entriesMax) this.#answers.set(key, shared$);
    return shared$;
  }
}

/**
 * If the call fails or is torn down, evicts its cache entry. This happens before any subscriber is notified, so that a retry
 * makes a new call.
 */
class CachedCall<T> extends ForwardingObserver<T> implements Observer<T> {
  #values = 0;
  #isComplete = false;

  constructor(
    protected readonly destination: Subscriber<T>,
    private readonly valuesMax: number,
    private readonly drop: () => void,
  ) {
    super();
    destination.add(this);
  }

  get hasValue(): boolean {
    return this.#values > 0;
  }

  override unsubscribe(): void {
    if (this.closed) return;
    if (!this.#isComplete) this.drop();
    super.unsubscribe();
  }

  next(value: T): void {
    if (this.closed) return;
    if (++this.#values <= this.valuesMax) this.destination.next(value);
    else this.error(new InvariantViolation(`a request cache received a stream of more than ${this.valuesMax} values`));
  }

  override error(error: unknown): void {
    if (this.closed || this.#isComplete) return;
    this.drop();
    super.error(error);
  }

  override complete(): void {
    if (this.closed) return;
    this.#isComplete = true;
    try {
      this.destination.complete();
    } finally {
      this.unsubscribe();
    }
  }
}
