/**
 * Detects requests that may have been sent during a network partition, and delays them until the client's disconnect can arrive.
 *
 * When a partition ends, a client's kernel retransmits an abandoned request, but sends the FIN only after that request has been
 * acknowledged. That takes a round trip and a delayed acknowledgement, which is enough time to commit the write.
 *
 * Such a request can arrive only on a connection that was silent during the partition, or whose TCP or TLS handshake the
 * retransmission completes. Holding every write on a new or silent connection would need no `PartitionWatch`, but would slow down
 * most writes of a quiet cluster. Resetting the connections would turn each false alarm into failed requests.
 */
import type { IncomingMessage, Server } from 'node:http';
import type { Http2ServerRequest, Http2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { Inject, Injectable } from '@nestjs/common';
import { WRITE_BUDGET } from '@app/contracts';
import type { Clock } from '@app/time';
import type { Exchange } from '../request/exchange.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, ProcessName } from '../tokens.js';
import { PartitionWatch } from './partition-watch.js';

/** Times are monotonic, in ms. */
interface Activity {
  lastMs: number;
  heldUntilMs: number;
  /** With HTTP/2, the latest PING, until its response. That comes after all the cancellations that the client had sent. */
  ping: Promise<void> | null;
}

/** The most that a pause of the machine can take from a hold. */
const HOLD_STEP_MS = 25;

const sessionOf = (request: IncomingMessage | Http2ServerRequest): Http2Session | undefined =>
  'stream' in request ? request.stream.session : undefined;

@Injectable()
export class LateArrivals {
  readonly #partitions: PartitionWatch;
  readonly #connections = new WeakMap<Socket | Http2Session, Activity>();

  constructor(
    @Inject(CLOCK) private readonly clock: Clock,
    private readonly connection: StoreConnection,
    private readonly process: ProcessName,
  ) {
    this.#partitions = new PartitionWatch(clock);
  }

  /** Tracks the server's connections. Must be called before the server listens. */
  follow(server: Server): void {
    if (this.connection.isInMemory === true) return;
    server.on('listening', () => {
      const watching = this.#partitions.start(this.connection.store, this.process.name);
      server.once('close', () => watching.unsubscribe());
    });
    // With HTTPS, a request refers to the TLS socket, which only `secureConnection` provides.
    server.on('getTicketKeys' in server ? 'secureConnection' : 'connection', (socket: Socket) => this.#add(socket));
    server.on('session', (session: Http2Session) => this.#add(session));
  }

  /**
   * Delays a write without `Write-Expires` that may be late. Call this after the body has arrived, because a partition can separate
   * the body from the headers.
   * @param then called in the caller's async context once the client's disconnect has had time to arrive
   * @returns false if the write need not wait, in which case `then` is not called
   */
  hold({ raw: request, hasLateHeaders }: Exchange, then: () => void): boolean {
    const leftMs = this.noteArrival(request);
    const session = sessionOf(request);
    if (session !== undefined) return this.#connections.get(session)?.ping?.then(then) !== undefined;
    // A body can follow late headers much later, and the hang-up follows the body.
    const holdMs = hasLateHeaders ? WRITE_BUDGET.holdMs : leftMs;
    if (holdMs > 0) this.#afterRunning(holdMs, then);
    return holdMs > 0;
  }

  /** Returns for how much longer the writes on an HTTP/1 connection are held, in ms. */
  noteArrival(request: IncomingMessage): number {
    const session = sessionOf(request);
    const activity = this.#connections.get(session ?? request.socket);
    if (activity === undefined) return 0;
    const nowMs = this.clock.monotonicMs();
    if (this.#partitions.mayHaveCut(activity.lastMs, nowMs)) {
      if (session === undefined) activity.heldUntilMs = nowMs + WRITE_BUDGET.holdMs;
      else pingAgain(session, activity);
    }
    activity.lastMs = nowMs;
    return Math.max(0, activity.heldUntilMs - nowMs);
  }

  /** Counts only the time in which the machine runs. A paused kernel sends no acknowledgement, so the FIN cannot arrive. */
  #afterRunning(delayMs: number, then: () => void): void {
    if (delayMs <= HOLD_STEP_MS) this.clock.after(delayMs, then);
    else this.clock.after(HOLD_STEP_MS, () => this.#afterRunning(delayMs - HOLD_STEP_MS, then));
  }

  #add(connection: Socket | Http2Session): void {
    const nowMs = this.clock.monotonicMs();
    const lastMs = this.#partitions.mayHaveCutHandshake(nowMs) ? -Infinity : nowMs;
    this.#connections.set(connection, { lastMs, heldUntilMs: -Infinity, ping: null });
  }
}

/** A PING that is still in flight is from before the silence, so the client may have responded to it before it cancelled. */
function pingAgain(session: Http2Session, activity: Activity): void {
  const responded = activity.ping?.then(() => roundTrip(session)) ?? roundTrip(session);
  const ping = responded.then(() => {
    if (activity.ping === ping) activity.ping = null;
  });
  activity.ping = ping;
}

/** Resolves when the client has responded to a PING, or the session has ended. */
const roundTrip = (session: Http2Session): Promise<void> =>
  new Promise((resolve) => {
    if (session.destroyed) return resolve();
    session.ping(() => resolve());
  });
