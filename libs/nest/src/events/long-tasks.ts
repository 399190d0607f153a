/**
 * Runs long tasks one per iteration of the event loop, so that other requests are served in between. This matters after a gateway
 * restarts, when hundreds of clients may open streams on long lists at once.
 */
import { Observable } from 'rxjs';
import { detached } from '@app/caller-context';
import type { Clock } from '@app/time';

export class LongTasks {
  readonly #waiting = new Set<() => void>();
  #isScheduled = false;

  constructor(private readonly clock: Pick<Clock, 'after'>) {}

  /** Emits once, when this subscriber is next. Cold; unsubscribing leaves the queue. */
  next$(): Observable<void> {
    return new Observable<void>((subscriber) => {
      const begin = (): void => {
        subscriber.next();
        subscriber.complete();
      };
      this.#waiting.add(begin);
      this.#schedule();
      return () => this.#waiting.delete(begin);
    }).pipe(detached);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // A timer is used instead of setImmediate, so that sockets are read before the next task runs.
    this.clock.after(0, () => {
      this.#isScheduled = false;
      const [begin] = this.#waiting;
      if (begin === undefined) return;
      this.#waiting.delete(begin);
      if (this.#waiting.size > 0) this.#schedule();
      begin();
    });
  }
}
