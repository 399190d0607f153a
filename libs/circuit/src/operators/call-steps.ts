/**
 * Fused operators for single-value calls on the hot path. Each allocates only one Observable and one observer. The standard
 * operators allocate an Observable, an observer and closures for every step, but should still be preferred outside the hot path.
 * Cold; unsubscribing cancels the call.
 */
import { Observable, type Observer, type Subscriber } from 'rxjs';
import { ForwardingObserver } from '../forwarding-observer.js';

/**
 * Equivalent to `defer(call).pipe(map(project))`.
 * @param mapError transforms an error that the call emits, or that `call` or `project` throws
 */
export function deferMap<T, R>(
  call: () => Observable<T>,
  project: (value: T) => R,
  mapError?: (error: unknown) => unknown,
): Observable<R> {
  return new Observable((subscriber) => {
    const mapping = new MapObserver(subscriber, project, mapError);
    try {
      call().subscribe(mapping);
    } catch (error) {
      mapping.error(error);
    }
  });
}

/** Equivalent to `defer(first).pipe(concatMap(next))`, if `first` emits a single value. */
export function deferThen<T, R>(first: () => Observable<T>, next: (value: T) => Observable<R>): Observable<R> {
  return new Observable((subscriber) => first().subscribe(new ThenObserver(subscriber, next)));
}

class MapObserver<T, R> extends ForwardingObserver<R> implements Observer<T> {
  constructor(
    protected readonly destination: Subscriber<R>,
    private readonly project: (value: T) => R,
    private readonly mapError: ((error: unknown) => unknown) | undefined,
  ) {
    super();
    destination.add(this);
  }

  next(value: T): void {
    if (this.closed) return;
    let result: R;
    try {
      result = this.project(value);
    } catch (error) {
      this.error(error);
      return;
    }
    this.destination.next(result);
  }

  override error(error: unknown): void {
    if (this.closed) return;
    let mapped = error;
    try {
      if (this.mapError !== undefined) mapped = this.mapError(error);
    } catch (thrown) {
      mapped = thrown;
    }
    super.error(mapped);
  }
}

/** Observes the first call. The destination subscribes to the second call directly. */
class ThenObserver<T, R> extends ForwardingObserver<R> implements Observer<T> {
  #continues = false;

  constructor(
    protected readonly destination: Subscriber<R>,
    private readonly next$: (value: T) => Observable<R>,
  ) {
    super();
    destination.add(this);
  }

  next(value: T): void {
    if (this.closed || this.#continues) return;
    this.#continues = true;
    let then$: Observable<R>;
    try {
      then$ = this.next$(value);
    } catch (error) {
      this.error(error);
      return;
    }
    then$.subscribe(this.destination);
  }

  override complete(): void {
    if (this.#continues) this.unsubscribe();
    else super.complete();
  }
}
