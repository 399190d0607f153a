/**
 * Shuts down a gateway without failing requests:
 * 1. The gateway reports that it is not ready but keeps serving, because load balancers take seconds to notice
 *   (`TRIPTYCH_DRAIN_MS`). From now on, responses have `Connection: close`, because a load balancer that routes connections
 *   instead of requests cannot move a client that keeps its connection.
 * 2. It stops accepting connections.
 * 3. It waits for a grace period, so that active clients receive that header, and then closes idle connections.
 * 4. At the timeout, it closes all remaining connections.
 *
 * Only the listening socket is closed in step 2. Node's `server.close()` would also close idle connections immediately, and lose
 * any request that a client is sending at that moment.
 */
import type { Server } from 'node:http';
import { Server as NetServer } from 'node:net';
import type { Cancel, Clock } from '@app/time';

export interface DrainLimits {
  /** How long idle connections stay open for another request. */
  readonly graceMs: number;
  /** Time from the start of the drain until all connections are closed. At least `graceMs`. */
  readonly timeoutMs: number;
}

export const DRAIN_LIMITS: DrainLimits = { graceMs: 500, timeoutMs: 5_000 };

const SWEEP_MS = 20;

export class Drain {
  #announced = false;
  #begun = false;
  readonly #onBegin = new Set<() => void>();

  constructor(
    private readonly clock: Clock,
    private readonly limits: DrainLimits = DRAIN_LIMITS,
  ) {}

  /** Whether the gateway is about to stop, and therefore reports that it is not ready. */
  get announced(): boolean {
    return this.#announced;
  }

  get begun(): boolean {
    return this.#begun;
  }

  /** Reports the gateway as not ready, and calls `then` after `noticeMs`. Returns a function that cancels the call. */
  announce(noticeMs: number, then: () => void): Cancel {
    this.#announced = true;
    return this.clock.after(noticeMs, then);
  }

  /**
   * Calls `listener` when the drain begins, or immediately if it has already begun. Event streams use this, because they do not
   * end by themselves. Returns a function that removes the listener.
   */
  onBegin(listener: () => void): Cancel {
    if (this.#begun) listener();
    else this.#onBegin.add(listener);
    return () => this.#onBegin.delete(listener);
  }

  get listenerCount(): number {
    return this.#onBegin.size;
  }

  /** Ends the event streams, and leaves the connections to the server's owner. */
  endStreams(): void {
    this.#announced = this.#begun = true;
    for (const listener of [...this.#onBegin]) listener();
  }

  /**
   * Starts the drain, and calls `drained` when the last connection has closed.
   * @param extraServers additional listening sockets that pass their connections to `server`
   */
  begin(server: Server, drained: () => void, extraServers: readonly NetServer[] = []): void {
    this.endStreams();
    const beganMs = this.clock.monotonicMs();
    let cancelSweep = (): void => {};
    const sweep = (): void => {
      const elapsedMs = this.clock.monotonicMs() - beganMs;
      if (elapsedMs >= this.limits.timeoutMs) server.closeAllConnections();
      else if (elapsedMs >= this.limits.graceMs) server.closeIdleConnections();
      cancelSweep = this.clock.after(SWEEP_MS, sweep);
    };
    sweep();
    let open = 1 + extraServers.length;
    for (const each of [server, ...extraServers]) {
      NetServer.prototype.close.call(each, () => {
        if (--open > 0) return;
        cancelSweep();
        drained();
      });
    }
  }
}
