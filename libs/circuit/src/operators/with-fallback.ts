/**
 * Serves a fallback when a call fails: a constant, another call, or the last good result. `Served` shows whether the fallback was
 * used. The fallback is not used once a stream has emitted a value. Nor is it used for caller mistakes and programming errors,
 * because it would hide them.
 */
import { defer, Observable, type OperatorFunction, type Subscriber } from 'rxjs';
import { Attempt, type AttemptListener } from './attempt.js';
import { isUnavailable } from './error-reading.js';

/** A value with a `degraded` flag, which is true if the call failed and a fallback supplied the value. */
export type Served<T> =
  | { readonly value: T; readonly degraded: false }
  /** A value from the fallback. `cause` is the error of the original call. */
  | { readonly value: T; readonly degraded: true; readonly cause: unknown };

/** For example, `() => of(value)` or `() => answers.recall(key)`. It must be fast: the call's deadline does not apply. */
export type Fallback<T> = (cause: unknown) => Observable<T>;

/**
 * Apply this operator outermost, so that it covers every inner failure. Unsubscribing tears down the call or the fallback,
 * whichever is running. If the fallback fails or completes without a value, the original error is forwarded.
 * @param covers decides whether the fallback applies to an error; if it throws, the error is forwarded
 */
export function withFallback<T>(
  fallback: Fallback<T>,
  covers: (error: unknown) => boolean = isUnavailable,
): OperatorFunction<T, Served<T>> {
  return (source$) => new Observable<Served<T>>((subscriber) => new CallOrFallback(subscriber, fallback, covers).begin(source$));
}

class CallOrFallback<T> implements AttemptListener<T> {
  #answered = false;
  #cause: unknown;
  #isFallback = false;

  constructor(
    private readonly subscriber: Subscriber<Served<T>>,
    private readonly fallback: Fallback<T>,
    private readonly covers: (error: unknown) => boolean,
  ) {}

  begin(source$: Observable<T>): void {
    new Attempt(this).begin(source$, this.subscriber);
  }

  onValue(value: T): void {
    this.#answered = true;
    this.subscriber.next(this.#isFallback ? { value, degraded: true, cause: this.#cause } : { value, degraded: false });
  }

  onError(error: unknown): void {
    if (this.#isFallback) this.subscriber.error(this.#answered ? error : this.#cause);
    else if (this.#answered || !this.#isCovered(error)) this.subscriber.error(error);
    else this.#fallBack(error);
  }

  onComplete(): void {
    if (this.#isFallback && !this.#answered) this.subscriber.error(this.#cause);
    else this.subscriber.complete();
  }

  #isCovered(error: unknown): boolean {
    try {
      return this.covers(error);
    } catch {
      return false;
    }
  }

  #fallBack(cause: unknown): void {
    this.#isFallback = true;
    this.#cause = cause;
    // With `defer`, the original error is also forwarded if the fallback throws or does not return an Observable.
    this.begin(defer(() => this.fallback(cause)));
  }
}
