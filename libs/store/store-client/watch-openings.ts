/**
 * Limits how many of a client's watches of one list are opening on each node, which means that they have had no response yet. The
 * others wait here, in order. A burst that was sent at once would wait on the node instead, where a busy node has to decode and
 * reject it. The rejected watches would then do the same to the other replicas.
 */
import { listOfRow, type NodeId, type RowKey } from '@app/contracts';
import type { Clock } from '@app/time';

/** Several times what a node serves in one iteration of its event loop, so that round trips do not slow down a failover. */
export const OPENING_MAX = 128;

export interface Opening {
  readonly mustWait: boolean;
  /** When the node last responded to another watch, up to the end of this one's wait. The time before that was not silence. */
  readonly progressMs: () => number;
  /** Leaves the queue, or makes room for the next watch. Call it once. */
  readonly end: (hasResponse: boolean) => void;
}

interface Queue {
  readonly waiting: Set<() => void>;
  openingCount: number;
  respondedAtMs: number;
  isServeDue: boolean;
}

export class WatchOpenings {
  readonly #queues = new Map<string, Queue>();

  constructor(private readonly clock: Clock) {}

  /** @param onRoom is called later, and only if the watch must wait */
  add(node: NodeId, key: RowKey, onRoom: () => void): Opening {
    const id = `${node}/${listOfRow(key) ?? key.table}`;
    const queue = this.#queues.get(id) ?? { waiting: new Set(), openingCount: 0, respondedAtMs: -Infinity, isServeDue: false };
    this.#queues.set(id, queue);
    const mustWait = queue.openingCount >= OPENING_MAX || queue.waiting.size > 0;
    let progressMs = mustWait ? null : -Infinity;
    const waiter = (): void => {
      progressMs = queue.respondedAtMs;
      onRoom();
    };
    if (mustWait) queue.waiting.add(waiter);
    else queue.openingCount++;
    return {
      mustWait,
      progressMs: () => progressMs ?? queue.respondedAtMs,
      end: (hasResponse) => {
        if (!queue.waiting.delete(waiter)) queue.openingCount--;
        if (hasResponse) queue.respondedAtMs = this.clock.monotonicMs();
        if (queue.waiting.size > 0) this.#serveSoon(queue);
        else if (queue.openingCount === 0) this.#queues.delete(id);
      },
    };
  }

  /** Never serves at once, because cancelling a burst in order would then send all of it. */
  #serveSoon(queue: Queue): void {
    if (queue.isServeDue) return;
    queue.isServeDue = true;
    this.clock.after(0, () => {
      queue.isServeDue = false;
      for (const waiter of queue.waiting) {
        if (queue.openingCount >= OPENING_MAX) break;
        queue.waiting.delete(waiter);
        queue.openingCount++;
        waiter();
      }
    });
  }
}
