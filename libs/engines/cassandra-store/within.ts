import type { TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import { type MonoTypeOperatorFunction, Observable } from 'rxjs';

/** Fails with `late()` unless the source ends within `timeoutMs`. Unsubscribing cancels the timer. */
export const within =
  <T>(clock: Clock, timeoutMs: number, late: () => TriptychError): MonoTypeOperatorFunction<T> =>
  (source$) =>
    new Observable<T>((subscriber) => {
      if (timeoutMs <= 0) return subscriber.error(late());
      subscriber.add(clock.after(timeoutMs, () => subscriber.error(late())));
      subscriber.add(source$.subscribe(subscriber));
    });
