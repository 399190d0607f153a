/** A replacement for the RxJS `timer` that uses the injected clock instead of the system clock. */
import type { Clock } from '@app/time';
import { Observable } from 'rxjs';

/** Emits once after `durationMs`, and completes. Unsubscribing ends the wait. */
export function pause(clock: Pick<Clock, 'after'>, durationMs: number): Observable<void> {
  return new Observable((subscriber) =>
    clock.after(durationMs, () => {
      subscriber.next();
      subscriber.complete();
    }),
  );
}
