/**
 * Unlike a Promise, an Observable notifies in the async context of whatever produced the value, such as a socket that another
 * request opened. These operators notify each subscriber in the context in which it subscribed.
 */
import { type AsyncContext, captureAsyncContext, outsideCallers } from '@app/time';
import { Observable, type Observer, Subscription } from 'rxjs';

/**
 * An Observable that already does what `inCallerContext` adds. A stack of such operators switches the context once, at its source,
 * instead of once per operator. The result of a standard operator is a plain Observable again.
 */
export class ContextObservable<T> extends Observable<T> {}

/** Notifies the subscriber, and tears down the source, in the subscriber's context. */
export const inCallerContext = <T>(source$: Observable<T>): Observable<T> =>
  source$ instanceof ContextObservable ? source$ : new ContextObservable((subscriber) => subscribeInContext(source$, subscriber));

/** Equivalent to `inCallerContext(defer(call))`. */
export const deferInContext = <T>(call: () => Observable<T>): Observable<T> =>
  new ContextObservable((subscriber) => subscribeInContext(call(), subscriber));

/** Like `inCallerContext(source$).subscribe(observer)`, without the Observable. */
export function subscribeInContext<T>(source$: Observable<T>, observer: Observer<T> & Subscription): void {
  if (source$ instanceof ContextObservable) return void source$.subscribe(observer);
  const caller = captureAsyncContext();
  source$.subscribe(new ContextObserver(observer, caller, caller));
}

/** Subscribes to the source and tears it down in `context`, but notifies the subscriber in its own context. */
export const runningIn = <T>(context: AsyncContext, source$: Observable<T>): Observable<T> =>
  new Observable((subscriber) => {
    const observer = new ContextObserver(subscriber, captureAsyncContext(), context);
    context.runInAsyncScope(() => source$.subscribe(observer));
  });

/** For a call that runs none of the caller's code. The timers and sockets that it creates cannot retain the caller's context. */
export const detached = <T>(source$: Observable<T>): Observable<T> => runningIn(outsideCallers, source$);

/** Applies `detached` to the results of these methods. Modifies and returns `target`, so that it keeps its identity. */
export function detachMethods<Name extends string, T extends Record<Name, (...args: never[]) => Observable<unknown>>>(
  target: T,
  names: readonly Name[],
): T {
  for (const name of names) {
    const method = target[name];
    Object.assign(target, { [name]: (...args: never[]) => detached(method.apply(target, args)) });
  }
  return target;
}

/** RxJS does not wrap an observer that is also a Subscription, so a synchronous source notices when it is unsubscribed. */
class ContextObserver<T> extends Subscription implements Observer<T> {
  constructor(
    private readonly destination: Observer<T> & Subscription,
    private readonly caller: AsyncContext,
    private readonly source: AsyncContext,
  ) {
    super();
    destination.add(this);
  }

  next(value: T): void {
    if (!this.closed) this.caller.runInAsyncScope(this.destination.next, this.destination, value);
  }

  error(error: unknown): void {
    if (this.closed) return;
    try {
      this.caller.runInAsyncScope(this.destination.error, this.destination, error);
    } finally {
      this.unsubscribe();
    }
  }

  complete(): void {
    if (this.closed) return;
    try {
      this.caller.runInAsyncScope(this.destination.complete, this.destination);
    } finally {
      this.unsubscribe();
    }
  }

  override unsubscribe(): void {
    if (!this.closed) this.source.runInAsyncScope(() => super.unsubscribe());
  }
}
