/**
 * Listens, and answers calls with handlers. To drain, it sends GOAWAY to every client; each closes its connection when its calls are over,
 * and is disconnected only if that takes too long. So a graceful restart fails no call.
 */
import { assert, type Tracing, TriptychError } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { Observable } from 'rxjs';
import type { ByteChannel, ChannelEvents, WireAddress, WireListener, WireNetwork } from './byte-channel.js';
import { DeadlineQueue } from './deadline-queue.js';
import type { LinkPorts } from './frame-link.js';
import type { Peer, WireIdentity } from './handshake.js';
import type { LinkFaults } from './link-faults.js';
import { asPayload } from './server-call.js';
import { ServerSession, type ServerSessionOwner } from './server-session.js';
import type { HandlerEntry, WireHandler, WireReport } from './wire-handler.js';
import { zeroCounts, oldestOf, PatternCalls, type CallAccount } from './wire-calls.js';
import { DEFAULT_WIRE_LIMITS, type WireLimits } from './wire-limits.js';

export interface WireServerOptions {
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
  readonly clock: Clock;
  /** Receives unexpected failures of handlers, refused peers and lost connections. A node stops on an InvariantViolation. */
  readonly report: (report: WireReport) => void;
  readonly limits?: Partial<WireLimits>;
  readonly faults?: LinkFaults;
  /** Records the calls of traced requests. */
  readonly tracing?: Tracing;
}

export class WireServer implements ServerSessionOwner {
  readonly identity: WireIdentity;
  readonly #ports: LinkPorts;
  readonly #handlers = new Map<string, HandlerEntry>();
  readonly #sessions = new Set<ServerSession>();
  #fallback: (pattern: string) => WireHandler | undefined = () => undefined;
  readonly #fallbackCalls = new PatternCalls();
  #listener: WireListener | null = null;
  draining = false;
  #sessionOver: () => void = () => {};

  constructor(private readonly options: WireServerOptions) {
    this.identity = options.identity;
    const limits = { ...DEFAULT_WIRE_LIMITS, ...options.limits };
    this.#ports = {
      clock: options.clock,
      defer: (task) => options.network.defer(task),
      limits,
      faults: options.faults,
      tracing: options.tracing,
      counts: zeroCounts(),
      deadlines: new DeadlineQueue(options.clock),
    };
  }

  /**
   * A pattern has one handler.
   * @param encode turns emitted values into payloads, for the version that the connection speaks; by default they are payloads already
   */
  handle<Value>(
    pattern: string,
    handler: WireHandler<Value>,
    encode: (value: Value, version: number) => unknown = asPayload,
  ): this {
    assert(!this.#handlers.has(pattern), `two handlers for ${pattern}`);
    this.#handlers.set(pattern, { handler, encode: encode as HandlerEntry['encode'], calls: new PatternCalls() });
    return this;
  }

  /** Looks up handlers for patterns that were not given to `handle`. */
  otherwise(find: (pattern: string) => WireHandler | undefined): void {
    this.#fallback = find;
  }

  /** Listens from its subscription until `drain` or `close`. Emits the port and completes, or fails with the network's error. */
  listen(address: WireAddress): Observable<number> {
    return new Observable((subscriber) => {
      const accept = (channel: ByteChannel, remote: string) => this.#accept(channel, remote);
      this.#listener = this.options.network.listen(address, accept, (error, port) => {
        if (error !== undefined) return subscriber.error(error);
        subscriber.next(port);
        subscriber.complete();
      });
    });
  }

  get connections(): number {
    return this.#sessions.size;
  }

  /** The processes that are connected to this one, once for each connection. */
  callers(): Peer[] {
    return [...this.#sessions].filter(({ isOpen }) => isOpen).map(({ peer }) => peer);
  }

  account(): CallAccount {
    return { counts: { ...this.#ports.counts }, oldest: oldestOf(this.#sessions) };
  }

  /** Ended calls by pattern, for the patterns given to `handle`. */
  callsByPattern(): ReadonlyMap<string, PatternCalls> {
    return new Map([...this.#handlers].map(([pattern, { calls }]) => [pattern, calls]));
  }

  get callsInFlight(): number {
    let count = 0;
    for (const session of this.#sessions) count += session.callsInFlight;
    return count;
  }

  /**
   * When subscribed, accepts no more connections, lets calls in flight finish, and completes when all connections are closed. After
   * `graceMs` it closes the rest. Unsubscribing cancels that forced close; draining goes on.
   */
  drain(graceMs: number): Observable<never> {
    return new Observable((subscriber) => {
      this.draining = true;
      this.#ports.deadlines.close();
      this.#listener?.close();
      let cancelGrace: Cancel = () => {};
      this.#sessionOver = () => {
        if (this.#sessions.size === 0) subscriber.complete();
      };
      for (const session of [...this.#sessions]) session.drain();
      if (!subscriber.closed) cancelGrace = this.options.clock.after(graceMs, () => this.close());
      this.#sessionOver();
      return () => cancelGrace();
    });
  }

  /** Stops at once: handlers are unsubscribed, and callers see a lost connection. */
  close(): void {
    this.#listener?.close();
    const stopped = new TriptychError('WIRE_CONNECTION_LOST', 'This process is stopping.', { name: this.identity.name });
    for (const session of [...this.#sessions]) session.link.close(stopped);
    this.#ports.deadlines.close();
  }

  // --- for the sessions ---

  handlerFor(pattern: string): HandlerEntry | undefined {
    const known = this.#handlers.get(pattern);
    if (known !== undefined) return known;
    const handler = this.#fallback(pattern);
    return handler && { handler, encode: asPayload, calls: this.#fallbackCalls };
  }

  report(report: WireReport): void {
    this.options.report(report);
  }

  over(session: ServerSession): void {
    this.#sessions.delete(session);
    this.#sessionOver();
  }

  #accept(channel: ByteChannel, remote: string): ChannelEvents {
    const session = new ServerSession(this.#ports, this, remote);
    session.link.attach(channel);
    this.#sessions.add(session);
    return session.link;
  }
}
