/** Runs tasks that have the same name one at a time, within this process. */
import type { TriptychError } from '@app/contracts';
import { Observable } from 'rxjs';

export class KeyedQueue {
  /** The first task of each queue is running, and the others are waiting. */
  readonly #queues = new Map<string, (() => void)[]>();

  constructor(private readonly clock: { after(delayMs: number, task: () => void): () => void }) {}

  /**
   * Queues `work`, which holds the key until it ends or is unsubscribed. Fails with `late()` if it has not started within
   * `timeoutMs`.
   */
  take<T>(name: string, timeoutMs: number, late: () => TriptychError, work: () => Observable<T>): Observable<T> {
    return new Observable((subscriber) => {
      const queue = this.#queues.get(name) ?? [];
      this.#queues.set(name, queue);
      const cancelWait = this.clock.after(timeoutMs, () => subscriber.error(late()));
      const begin = (): void => {
        cancelWait();
        subscriber.add(work().subscribe(subscriber));
      };
      queue.push(begin);
      subscriber.add(() => {
        cancelWait();
        const at = queue.indexOf(begin);
        queue.splice(at, 1);
        if (queue.length === 0) this.#queues.delete(name);
        else if (at === 0) queue[0]!();
      });
      if (queue[0] === begin) begin();
    });
  }
}
