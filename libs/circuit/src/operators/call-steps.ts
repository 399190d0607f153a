/**
 * What comes before and after a call with one value, as one Observable with one Subscriber. A request passes some ten such steps; with
 * rxjs's own operators each would cost an Observable, a Subscriber and closures. Cold; unsubscribing unsubscribes from the call.
 */
import { Observable, Subscriber } from 'rxjs';

/** `defer(call)`, then `map(project)`. @param mapError replaces an error of the call or of either function */
export function deferMap<T, R>(
  call: () => Observable<T>,
  project: (value: T) => R,
  mapError?: (error: unknown) => unknown,
): Observable<R> {
  return new Observable((subscriber) => {
    const mapping = new MapSubscriber(subscriber, project, mapError);
    try {
      call().subscribe(mapping);
    } catch (error) {
      mapping.error(error);
    }
  });
}

/** `defer(first)`, then `concatMap(next)`, for a first call with one value. */
export function deferThen<T, R>(first: () => Observable<T>, next: (value: T) => Observable<R>): Observable<R> {
  return new Observable((subscriber) => first().subscribe(new ThenSubscriber(subscriber, next)));
}

class MapSubscriber<T, R> extends Subscriber<T> {
  constructor(
    destination: Subscriber<R>,
    private readonly project: (value: T) => R,
    private readonly mapError: ((error: unknown) => unknown) | undefined,
  ) {
    super(destination);
  }

  protected override _next(value: T): void {
    let result: R;
    try {
      result = this.project(value);
    } catch (error) {
      this.error(error);
      return;
    }
    this.destination.next(result);
  }

  protected override _error(error: unknown): void {
    let mapped = error;
    try {
      if (this.mapError !== undefined) mapped = this.mapError(error);
    } catch (thrown) {
      mapped = thrown;
    }
    super._error(mapped);
  }
}

/** Subscribes to the first call; the destination itself subscribes to the next one. */
class ThenSubscriber<T, R> extends Subscriber<T> {
  #continues = false;
  readonly #then: Subscriber<R>;

  constructor(
    destination: Subscriber<R>,
    private readonly next$: (value: T) => Observable<R>,
  ) {
    super(destination);
    this.#then = destination;
  }

  protected override _next(value: T): void {
    if (this.#continues) return;
    this.#continues = true;
    let then$: Observable<R>;
    try {
      then$ = this.next$(value);
    } catch (error) {
      this.error(error);
      return;
    }
    then$.subscribe(this.#then);
  }

  protected override _complete(): void {
    if (this.#continues) this.unsubscribe();
    else super._complete();
  }
}
