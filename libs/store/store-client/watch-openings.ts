/**
 * Limits how many of a client's watches are opening on each node, which means that they have not received their first event. The
 * others wait here, in order. A burst that was sent at once would wait on the node instead, where a busy node has to decode and
 * reject it. The rejected watches would then do the same to the other replicas.
 */
import type { NodeId } from '@app/contracts';
import type { Clock } from '@app/time';

/** Several times what a node serves in one iteration of its event loop, so that round trips do not slow down a failover. */
export const OPENING_MAX = 128;

export interface Opening {
  /** When the node last opened another watch while this one was waiting. The time before that was not silence. */
  readonly progressMs: () => number;
  /** Leaves the queue, or lets the next watch begin. Further calls do nothing. */
  readonly end: (isOpen: boolean) => void;
}

interface Queue {
  readonly waiting: Set<() => void>;
  openingCount: number;
  openedAtMs: number;
  isServing: boolean;
}

export class WatchOpenings {
  readonly #queues = new Map<NodeId, Queue>();

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  #queueOf(node: NodeId): Queue {
    const queue = this.#queues.get(node) ?? { waiting: new Set(), openingCount: 0, openedAtMs: -Infinity, isServing: false };
    this.#queues.set(node, queue);
    return queue;
  }

  /** Queues `begin`. Call `serve` next, once the result is stored where `begin` can find it. */
  enqueue(node: NodeId, begin: () => void): Opening {
    const queue = this.#queueOf(node);
    let progressMs: number | null = null;
    let hasEnded = false;
    const waiter = (): void => {
      progressMs = queue.openedAtMs;
      begin();
    };
    queue.waiting.add(waiter);
    return {
      progressMs: () => progressMs ?? queue.openedAtMs,
      end: (isOpen) => {
        if (hasEnded) return;
        hasEnded = true;
        if (queue.waiting.delete(waiter)) return;
        queue.openingCount--;
        if (isOpen) queue.openedAtMs = this.clock.monotonicMs();
        this.serve(node);
      },
    };
  }

  /** Begins as many waiting watches as the node has room for. A watch can end as it begins, so this loops instead of recursing. */
  serve(node: NodeId): void {
    const queue = this.#queueOf(node);
    if (queue.isServing) return;
    queue.isServing = true;
    try {
      for (const waiter of queue.waiting) {
        if (queue.openingCount >= OPENING_MAX) break;
        queue.waiting.delete(waiter);
        queue.openingCount++;
        waiter();
      }
    } finally {
      queue.isServing = false;
    }
  }
}
