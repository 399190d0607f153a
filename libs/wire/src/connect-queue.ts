/**
 * Lets the clients of one process connect a few at a time. On a busy machine, many concurrent TLS handshakes slow each other until
 * all of them time out, and their retries keep the machine busy. With a queue, each handshake finishes in time.
 */
import { afterReading, type Cancel, type Clock } from '@app/time';

const AT_ONCE = 4;
/** An attempt that has not begun TLS by now is waiting for the network, and uses no CPU. It no longer delays the others. */
const TCP_PATIENCE_MS = 100;
/** A handshake that takes this long is waiting for a frozen peer, so it also stops delaying the others. */
const TLS_PATIENCE_MS = 3_000;

export interface ConnectAttempt {
  begin(): void;
  hasBegunTls(): boolean;
}

export class ConnectQueue {
  readonly #waiting = new Set<ConnectAttempt>();
  readonly #running = new Map<ConnectAttempt, Cancel>();

  constructor(private readonly clock: Clock) {}

  /** Begins the attempt, synchronously if there is room. Call `remove` when it has ended or is no longer wanted. */
  add(attempt: ConnectAttempt): void {
    this.#waiting.add(attempt);
    this.#beginNext();
  }

  remove(attempt: ConnectAttempt): void {
    this.#waiting.delete(attempt);
    this.#running.get(attempt)?.();
    if (this.#running.delete(attempt)) this.#beginNext();
  }

  #beginNext(): void {
    for (const attempt of this.#waiting) {
      if (this.#running.size >= AT_ONCE) return;
      this.#waiting.delete(attempt);
      this.#wait(attempt, TCP_PATIENCE_MS, () => {
        if (attempt.hasBegunTls()) this.#wait(attempt, TLS_PATIENCE_MS, () => this.remove(attempt));
        else this.remove(attempt);
      });
      attempt.begin();
    }
  }

  #wait(attempt: ConnectAttempt, delayMs: number, task: () => void): void {
    this.#running.set(attempt, afterReading(this.clock, this.clock.monotonicMs(), delayMs, task));
  }
}
