/**
 * Detects requests that may have been sent during a network partition, and delays them until the client's disconnect can arrive.
 *
 * When a partition ends, a client's kernel retransmits an abandoned request, but sends the FIN only after that request has been
 * acknowledged. The gateway's kernel delays its acknowledgement by 40 ms or more, which is enough time to commit the write.
 *
 * Such a request can arrive only on a connection that was silent during the partition. The gateway notices a partition, or a
 * pause of its machine, by reading from a quorum at intervals while it has connections. Holding the first write after every
 * silence would need no such reads, but would slow down most writes of a quiet cluster. Resetting the connections would turn
 * each false alarm into failed requests.
 */
import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { Inject, Injectable } from '@nestjs/common';
import { catchError, concatMap, EMPTY, repeat, type Subscription } from 'rxjs';
import { pause } from '@app/circuit';
import { type GetRequest, serviceContext } from '@app/contracts';
import { SETTINGS_ROW } from '@app/settings';
import type { Clock } from '@app/time';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, ProcessName } from '../tokens.js';

/** TCP doubles its retransmission delay, so a shorter partition cannot delay a request by more than about a request timeout. */
const PARTITION_MIN_MS = 1_000;
const PROBE_PAUSE_MS = 700;
/** Allows 75 ms for a delayed acknowledgement and 75 ms for a round trip. A partitioned zone must still respond within 250 ms. */
export const HOLD_MS = 150;

/** Times are monotonic, in ms. */
interface Activity {
  lastMs: number;
  heldUntilMs: number;
}

@Injectable()
export class LateArrivals {
  readonly #connections = new Map<Socket, Activity>();
  /** The body of such a request can follow much later, and the hang-up follows the body. */
  readonly #lateHeaders = new WeakSet<IncomingMessage>();
  #probing: Subscription | undefined;
  #reachedQuorumMs = 0;
  #partitionEndedMs = -Infinity;

  constructor(
    @Inject(CLOCK) private readonly clock: Clock,
    private readonly connection: StoreConnection,
    private readonly process: ProcessName,
  ) {}

  /** Tracks the server's connections. Must be called before the server listens. */
  follow(server: Server): void {
    if (this.connection.isInMemory === true) return;
    // With HTTPS, a request refers to the TLS socket, which only `secureConnection` provides.
    server.on('getTicketKeys' in server ? 'secureConnection' : 'connection', (socket: Socket) => this.#add(socket));
    server.prependListener('request', (request: IncomingMessage) => {
      if (this.#noteArrival(request.socket) > 0) this.#lateHeaders.add(request);
    });
  }

  /**
   * Returns how long a write without `Write-Expires` must wait for a disconnect, from 0 to `HOLD_MS`. Call this after the body has
   * arrived, because a partition can separate the body from the headers.
   */
  holdMs(request: IncomingMessage): number {
    const holdMs = this.#noteArrival(request.socket);
    return this.#lateHeaders.has(request) ? HOLD_MS : holdMs;
  }

  #noteArrival(socket: Socket): number {
    const activity = this.#connections.get(socket);
    if (activity === undefined) return 0;
    const nowMs = this.clock.monotonicMs();
    // A partition may have ended since the last probe failed.
    const mayBePartitioned = nowMs - this.#reachedQuorumMs >= PARTITION_MIN_MS;
    if (nowMs - activity.lastMs >= PARTITION_MIN_MS && (mayBePartitioned || activity.lastMs < this.#partitionEndedMs))
      activity.heldUntilMs = nowMs + HOLD_MS;
    activity.lastMs = nowMs;
    return Math.max(0, activity.heldUntilMs - nowMs);
  }

  #add(socket: Socket): void {
    if (this.#connections.size === 0) this.#startProbing();
    this.#connections.set(socket, { lastMs: this.clock.monotonicMs(), heldUntilMs: -Infinity });
    socket.once('close', () => {
      this.#connections.delete(socket);
      if (this.#connections.size === 0) this.#probing!.unsubscribe();
    });
  }

  #startProbing(): void {
    const { clock } = this;
    // Each gateway reads a different row, which does not exist, so that the reads spread over the store nodes.
    const request: GetRequest = {
      table: SETTINGS_ROW.table,
      row: `probe-${this.process.name}`,
      items: ['none'],
      level: 'QUORUM',
    };
    this.#reachedQuorumMs = clock.monotonicMs();
    this.#probing = pause(clock, PROBE_PAUSE_MS)
      .pipe(
        concatMap(() => this.connection.store.get(request, serviceContext('probe', clock.monotonicMs() + PARTITION_MIN_MS))),
        catchError(() => EMPTY),
        repeat(),
      )
      .subscribe(() => {
        const nowMs = clock.monotonicMs();
        if (nowMs - this.#reachedQuorumMs >= PARTITION_MIN_MS) this.#partitionEndedMs = nowMs;
        this.#reachedQuorumMs = nowMs;
      });
  }
}
