import { defer, Observable } from 'rxjs';
import type { Cancel } from '@app/time';

/** Subscribes to the result of `begin` once `wait` calls back. Unsubscribing cancels the wait. */
export const beginLater = <T>(wait: (ready: () => void) => Cancel, begin: () => Observable<T>): Observable<T> =>
  new Observable((subscriber) => wait(() => void defer(begin).subscribe(subscriber)));
