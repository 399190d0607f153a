/**
 * Decides when a node's background work may use the event loop. Work comes in slices. While clients are using the node, each slice
 * is timed, and its kind then rests for long enough to stay within its share. Without clients, nothing rests. A kind that falls
 * behind gets a larger share, as with ScyllaDB's backlog controllers.
 *
 * Yielding between slices is not enough. A request needs several event loop iterations on several nodes, and would wait for a slice in
 * each. A limit in bytes per second is not enough either, because it ignores the speed of the machine and of its disk.
 *
 * Replicas log the same writes, so their checkpoints are due together. The zones therefore take turns, by the wall clock. That needs
 * no messages, a zone that is down blocks nobody, and a wrong clock only makes turns overlap.
 */
import { type Cancel, type Clock, InFlightList } from '@app/time';
import type { Scheduler, WorkKind } from '../../ports/scheduler.js';

interface Policy {
  /** The fraction of the time that the kind may use while it is not behind. */
  readonly share: number;
  /** Only for work that nobody is in a hurry for. The share then applies within the zone's turn. */
  readonly takesTurns?: true;
}

const POLICIES: Readonly<Record<WorkKind, Policy>> = {
  checkpoint: { share: 0.12, takesTurns: true },
  purge: { share: 0.12, takesTurns: true },
  summary: { share: 0.12, takesTurns: true },
  scrub: { share: 0.1 },
  'anti-entropy': { share: 0.03 },
  hints: { share: 0.1 },
  // Rows have one copy too few until a rebuild ends.
  rebuild: { share: 0.15 },
  // Writing a page to the table takes as long again, outside the slice.
  copy: { share: 0.1 },
  release: { share: 0.05 },
  // Inserting the entries takes longer than finding them, and happens outside the slice.
  index: { share: 0.05 },
  scan: { share: 0.15 },
  sweep: { share: 0.12, takesTurns: true },
  regions: { share: 0.25 },
  backup: { share: 0.05 },
  import: { share: 0.02 },
};

/** The burst of the rate limits on the network and disk traffic of background work. */
export const BACKGROUND_BURST_MS = 100;

/** A node counts as serving for this long after a client's request. */
const SERVING_MS = 100;
const TURN_MS = 1_000;
/** A short slice still causes messages and disk writes, which are not timed. Under the simulator's clock, every slice costs this. */
const SLICE_MIN_MS = 0.5;
/** Rests never delay a slice by more than this, so that its caller does not time out. */
const WAIT_MAX_MS = 400;

interface Waiting {
  readonly slice: () => void;
  readonly dueMs: number;
}

interface Queue extends Policy {
  /** A Set would retain finished slices, and their buffers, until a full garbage collection. */
  readonly waiting: InFlightList<Waiting>;
  readonly lags: Set<() => number>;
  restsUntilMs: number;
  isRunning: boolean;
  cancelTimer: Cancel | null;
}

export class BackgroundScheduler implements Scheduler {
  readonly #queues = new Map<WorkKind, Queue>();
  #servingUntilMs = -Infinity;
  #rotation = { index: 0, count: 1 };
  #isStopped = false;

  constructor(private readonly clock: Clock) {}

  get isServing(): boolean {
    return this.clock.monotonicMs() < this.#servingUntilMs;
  }

  /** Must be called for each message that a client is waiting for. */
  requestArrived(): void {
    this.#servingUntilMs = this.clock.monotonicMs() + SERVING_MS;
  }

  /** @param zones the zone of each member, in any order */
  takeTurnsWith(zones: readonly string[], own: string): void {
    const order = [...new Set([own, ...zones])].sort();
    this.#rotation = { index: order.indexOf(own), count: order.length };
  }

  run(kind: WorkKind, slice: () => void): Cancel {
    const queue = this.#queueOf(kind);
    const entry = queue.waiting.add({ slice, dueMs: this.clock.monotonicMs() + WAIT_MAX_MS });
    if (!queue.isRunning && queue.cancelTimer === null) this.#drain(queue);
    return () => {
      if (!queue.waiting.remove(entry) || queue.waiting.oldest !== undefined) return;
      queue.cancelTimer?.();
      queue.cancelTimer = null;
    };
  }

  after(kind: WorkKind, delayMs: number, slice: () => void): Cancel {
    let cancel = this.clock.after(delayMs, () => void (cancel = this.run(kind, slice)));
    return () => cancel();
  }

  watchLag(kind: WorkKind, lag: () => number): Cancel {
    const { lags } = this.#queueOf(kind);
    lags.add(lag);
    return () => void lags.delete(lag);
  }

  /** No slice runs after this call. */
  stop(): void {
    this.#isStopped = true;
    for (const { cancelTimer } of this.#queues.values()) cancelTimer?.();
  }

  #queueOf(kind: WorkKind): Queue {
    let queue = this.#queues.get(kind);
    if (queue === undefined) {
      queue = {
        ...POLICIES[kind],
        waiting: new InFlightList(),
        lags: new Set(),
        restsUntilMs: 0,
        isRunning: false,
        cancelTimer: null,
      };
      this.#queues.set(kind, queue);
    }
    return queue;
  }

  #drain(queue: Queue): void {
    queue.cancelTimer = null;
    queue.isRunning = true;
    try {
      while (queue.waiting.oldest !== undefined && !this.#isStopped && this.#waitMs(queue) === 0)
        this.#runAndRest(queue, queue.waiting.shift()!.slice);
    } finally {
      queue.isRunning = false;
      if (queue.waiting.oldest !== undefined && !this.#isStopped)
        queue.cancelTimer = this.clock.after(Math.ceil(this.#waitMs(queue)), () => this.#drain(queue));
    }
  }

  #runAndRest(queue: Queue, slice: () => void): void {
    const startMs = this.clock.monotonicMs();
    slice();
    const endMs = this.clock.monotonicMs();
    const share = queue.share ** (1 - urgencyOf(queue));
    let restMs = Math.min(WAIT_MAX_MS, Math.max(endMs - startMs, SLICE_MIN_MS) * (1 / share - 1));
    let place = 0;
    for (const { dueMs } of queue.waiting.values()) restMs = Math.min(restMs, (dueMs - endMs) / ++place);
    queue.restsUntilMs = endMs + restMs;
  }

  /** Returns 0 if the next slice may run, and otherwise the time after which to check again. */
  #waitMs(queue: Queue): number {
    const nowMs = this.clock.monotonicMs();
    const untilTurnMs = queue.takesTurns === true && urgencyOf(queue) === 0 ? this.#untilTurnMs() : 0;
    return Math.max(0, Math.min(this.#servingUntilMs - nowMs, Math.max(queue.restsUntilMs - nowMs, untilTurnMs)));
  }

  #untilTurnMs(): number {
    const roundMs = this.#rotation.count * TURN_MS;
    const sinceTurnMs = (this.clock.wallMs() + roundMs - this.#rotation.index * TURN_MS) % roundMs;
    return sinceTurnMs < TURN_MS ? 0 : roundMs - sinceTurnMs;
  }
}

/** Returns 0 while the work is on time, and up to 1 as it falls behind. */
function urgencyOf({ lags }: Queue): number {
  let urgency = 0;
  for (const lag of lags) urgency = Math.max(urgency, 2 * lag() - 1);
  return Math.min(1, urgency);
}
