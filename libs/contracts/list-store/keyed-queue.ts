/**
 * Runs tasks that have the same name one at a time, within this process.
 *
 * Under overload, the first task of a queue is always close to its deadline. If it began, it would time out halfway, and so would
 * the next one. A task therefore fails instead of beginning, unless it has time to finish.
 */
import type { TriptychError } from '@app/contracts';
import { Observable } from 'rxjs';

interface QueueClock {
  after(delayMs: number, task: () => void): () => void;
  monotonicMs(): number;
}

interface Queue {
  /** The first task is running, and the others are waiting. */
  readonly tasks: { readonly begin: () => void; readonly hasTime: () => boolean; readonly fail: () => void }[];
  /** The longest time that a task has run since the queue was last empty. */
  longestMs: number;
}

export class KeyedQueue {
  readonly #queues = new Map<string, Queue>();

  constructor(private readonly clock: QueueClock) {}

  /**
   * Queues `work`, which holds the key until it ends or is unsubscribed. Fails with `late()` if it has not started within
   * `timeoutMs`. It may fail that way after half of that time, if the tasks before it were slow.
   */
  take<T>(name: string, timeoutMs: number, late: () => TriptychError, work: () => Observable<T>): Observable<T> {
    return new Observable((subscriber) => {
      const { clock } = this;
      const queue = this.#queues.get(name) ?? { tasks: [], longestMs: 0 };
      this.#queues.set(name, queue);
      const deadlineMs = clock.monotonicMs() + timeoutMs;
      const fail = (): void => subscriber.error(late());
      const cancelWait = clock.after(timeoutMs, fail);
      let beganMs = Infinity;
      const task = {
        fail,
        hasTime: (): boolean => deadlineMs - clock.monotonicMs() >= Math.min(2 * queue.longestMs, timeoutMs / 2),
        begin: (): void => {
          cancelWait();
          beganMs = clock.monotonicMs();
          subscriber.add(work().subscribe(subscriber));
        },
      };
      const { tasks } = queue;
      tasks.push(task);
      subscriber.add(() => {
        cancelWait();
        if (tasks[0] !== task) return void tasks.splice(tasks.indexOf(task), 1);
        queue.longestMs = Math.max(queue.longestMs, clock.monotonicMs() - beganMs);
        // This task keeps its place meanwhile, so that the failures do not recurse.
        for (const next of tasks.slice(1)) {
          if (next.hasTime()) break;
          next.fail();
        }
        tasks.shift();
        if (tasks[0] === undefined) this.#queues.delete(name);
        else tasks[0].begin();
      });
      if (tasks[0] === task) task.begin();
    });
  }
}
