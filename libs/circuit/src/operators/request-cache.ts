/**
 * Remembers answers within one request: everybody who asks for the same key shares one subscription. It is dropped with the request, so
 * nothing is evicted or stale for longer. Source: Hystrix's request cache.
 *
 * Errors are passed on but not kept. If everybody leaves before the first value, the call is torn down. After it the call runs to its end,
 * because `first` and `firstValueFrom` leave there and later callers need the answer.
 */
import { InvariantViolation } from '@app/contracts';
import {
  Observable,
  ReplaySubject,
  Subject,
  Subscription,
  defer,
  filter,
  share,
  startWith,
  type Observer,
  type Subscriber,
} from 'rxjs';
import { assertCounts } from '../circuit-policy.js';

export interface RequestCachePolicy {
  /** Keys remembered, a count >= 1; further ones are called each time. */
  readonly entriesMax: number;
  /** Values per answer, a count >= 1. A longer stream fails: it would be kept for ever. */
  readonly valuesMax: number;
}

/** A page of some 150 lookups, several times over. */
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
   * The answer to `key`. Cold; `call` is made for the first subscriber only. All calls for one key must have the same type.
   * Unsubscribing tears the call down if nobody else waits and there is no value yet. Errors: those of the call; InvariantViolation
   * when it emits more than `valuesMax` values.
   */
  get<T>(key: K, call: () => Observable<T>): Observable<T> {
    return new Observable<T>((subscriber) => {
      this.#counts.asked++;
      this.#answer(key, call).subscribe(subscriber);
    });
  }

  /** Makes the next caller call again, after a write for example. Those who wait now still get the old call's answer. */
  forget(key: K): void {
    this.#answers.delete(key);
    this.#forgotten.next();
  }

  /** Ends the request, and with it calls that run without subscribers. An endless call without a deadline ends only here. */
  clear(): void {
    this.#answers.clear();
    this.#forgotten.next();
  }

  /** Counts since the cache was made: lookups, and the calls they took. */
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
      defer(call).subscribe(made);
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

/** Drops an answer that did not complete, before anybody sees it end, so that a retry calls again. */
class CachedCall<T> extends Subscription implements Observer<T> {
  #values = 0;
  #isComplete = false;

  constructor(
    private readonly destination: Subscriber<T>,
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
    else this.error(new InvariantViolation(`a request cache got a stream of more than ${this.valuesMax} values`));
  }

  error(error: unknown): void {
    if (this.closed || this.#isComplete) return;
    this.drop();
    try {
      this.destination.error(error);
    } finally {
      this.unsubscribe();
    }
  }

  complete(): void {
    if (this.closed) return;
    this.#isComplete = true;
    try {
      this.destination.complete();
    } finally {
      this.unsubscribe();
    }
  }
}
