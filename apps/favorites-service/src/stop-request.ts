/** Nest's `enableShutdownHooks` is not used: it misses signals during startup, and does not exit with code 0. */
import { DRAIN_GRACE_MS } from '@app/store/server';
import type { Logger } from 'pino';

/** Drain time after the supervisor has exited. It is short because the rest of the cluster is stopping too. */
const ORPHAN_GRACE_MS = 500;

/** The first request to stop this process: SIGTERM, SIGINT, or the loss of its supervisor. */
export class StopRequest {
  readonly #requested = new AbortController();
  readonly #grace = Promise.withResolvers<number>();
  readonly #handlers = {
    SIGTERM: () => this.#request('SIGTERM', DRAIN_GRACE_MS),
    SIGINT: () => this.#request('SIGINT', DRAIN_GRACE_MS),
    disconnect: () => this.supervisorDisconnected(),
  };
  /** Aborted when a stop is requested. */
  readonly signal = this.#requested.signal;
  /** Resolves when a stop is requested, with the time in ms that calls in flight may take to finish. */
  readonly graceMs = this.#grace.promise;

  constructor(private readonly log: Pick<Logger, 'info'>) {
    for (const [event, handler] of Object.entries(this.#handlers)) process.once(event, handler);
  }

  /** Removes the event handlers, so that other code can handle later stop requests. */
  release(): void {
    for (const [event, handler] of Object.entries(this.#handlers)) process.off(event, handler);
  }

  supervisorDisconnected(): void {
    this.#request('the supervisor disconnected', ORPHAN_GRACE_MS);
  }

  #request(why: string, graceMs: number): void {
    if (this.signal.aborted) return;
    this.#requested.abort();
    this.log.info({ why }, 'draining');
    this.#grace.resolve(graceMs);
  }
}
