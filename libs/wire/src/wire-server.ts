/**
 * Accepts connections and dispatches calls to handlers. To drain, the server sends GOAWAY to every client, and each client
 * disconnects once its calls have ended. The server closes a connection itself only if that takes too long. A graceful restart
 * therefore fails no calls.
 */
import { assert, type Tracing, TriptychError } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { Observable } from 'rxjs';
import type { ByteChannel, ChannelEvents, WireAddress, WireListener, WireNetwork } from './byte-channel.js';
import { DeadlineQueue } from './deadline-queue.js';
import { DirectClient } from './direct-client.js';
import type { LinkPorts } from './frame-link.js';
import { greetingOf, type Peer, refusalOf, type WireIdentity } from './handshake.js';
import type { LinkFaults } from './link-faults.js';
import { asPayload } from './server-call.js';
import { ServerSession, type ServerSessionOwner } from './server-session.js';
import { TransitDelays } from './transit-delay.js';
import type { HandlerEntry, WireHandler, WireReport } from './wire-handler.js';
import { zeroCounts, oldestOf, onlyWaits, PatternCalls, type CallAccount } from './wire-calls.js';
import { connectionLimits, DEFAULT_WIRE_LIMITS, type WireLimits } from './wire-limits.js';

/** The identity that a `WireServer` presents, its network and limits, and where it reports failures. */
export interface WireServerOptions {
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
  readonly clock: Clock;
  /**
   * Receives unexpected handler failures, rejected peers and lost connections. A store node stops if the reported error is an
   * InvariantViolation.
   */
  readonly report: (report: WireReport) => void;
  readonly limits?: Partial<WireLimits>;
  readonly faults?: LinkFaults;
  /** Records the calls of traced requests. */
  readonly tracing?: Tracing;
}

export class WireServer implements ServerSessionOwner {
  readonly identity: WireIdentity;
  readonly transitDelays = new TransitDelays();
  #ports: LinkPorts;
  readonly #handlers = new Map<string, HandlerEntry>();
  readonly #sessions = new Set<ServerSession>();
  readonly #directClients: DirectClient[] = [];
  #isListening = false;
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
   * Registers the only handler for a pattern.
   * @param encode converts emitted values to payloads for the connection's protocol version. By default, they are sent unchanged.
   */
  handle<Value>(
    pattern: string,
    handler: WireHandler<Value>,
    encode: (value: Value, version: number) => unknown = asPayload,
  ): this {
    assert(!this.#handlers.has(pattern), `two handlers for ${pattern}`);
    this.#handlers.set(pattern, {
      handler,
      encode: encode as HandlerEntry['encode'],
      calls: new PatternCalls(!onlyWaits(pattern)),
    });
    return this;
  }

  /** Gives new connections the same limits as clients with this many peers have. */
  expectPeers(count: number): void {
    this.#ports = { ...this.#ports, limits: { ...DEFAULT_WIRE_LIMITS, ...connectionLimits(count), ...this.options.limits } };
  }

  /** Sets the lookup for patterns that were not registered with `handle`. */
  otherwise(find: (pattern: string) => WireHandler | undefined): void {
    this.#fallback = find;
  }

  /** Starts listening on subscription, until `drain` or `close`. Emits the port and completes, or fails with a network error. */
  listen(address: WireAddress): Observable<number> {
    return new Observable((subscriber) => {
      const accept = (channel: ByteChannel, remote: string) => this.#accept(channel, remote);
      this.#listener = this.options.network.listen(address, accept, (error, port) => {
        if (error !== undefined) return subscriber.error(error);
        this.#isListening = true;
        subscriber.next(port);
        subscriber.complete();
      });
    });
  }

  /**
   * Returns a client for a caller in this process. Its calls count, drain and expire like those of a connection. Injected faults do
   * not affect them.
   * @throws TriptychError WIRE_HANDSHAKE_REFUSED if a handshake with this identity would fail
   */
  directClient(caller: WireIdentity): DirectClient {
    const { maxFrameBytes, maxVersion } = this.#ports.limits;
    const refused = refusalOf(
      greetingOf(this.identity, maxFrameBytes, maxVersion),
      greetingOf(caller, maxFrameBytes, maxVersion),
    );
    if (refused !== undefined) throw refused;
    const { name, role, release } = caller;
    const peer = { name, role, remote: 'this process', ...(release !== undefined && { release }) };
    const client = new DirectClient(peer, this.#ports, this);
    this.#directClients.push(client);
    return client;
  }

  /** Whether the server is listening, and is not draining. */
  get isServing(): boolean {
    return this.#isListening && !this.draining;
  }

  get connections(): number {
    return this.#sessions.size;
  }

  /** Returns the connected peers, one entry per connection. */
  callers(): Peer[] {
    return [...this.#sessions].filter(({ isOpen }) => isOpen).map(({ peer }) => peer);
  }

  account(): CallAccount {
    return { counts: { ...this.#ports.counts }, oldest: oldestOf([...this.#directClients, ...this.#sessions]) };
  }

  /** Returns statistics for each pattern registered with `handle`. */
  callsByPattern(): ReadonlyMap<string, PatternCalls> {
    return new Map([...this.#handlers].map(([pattern, { calls }]) => [pattern, calls]));
  }

  get callsInFlight(): number {
    let count = 0;
    for (const caller of [...this.#directClients, ...this.#sessions]) count += caller.callsInFlight;
    return count;
  }

  /**
   * On subscription, stops accepting connections and lets calls in flight finish. Completes when all connections have closed, and
   * closes any that remain after `graceMs`. Unsubscribing cancels that forced close, but draining continues.
   */
  drain(graceMs: number): Observable<never> {
    return new Observable((subscriber) => {
      this.draining = true;
      this.#ports.deadlines.close();
      this.#listener?.close();
      let cancelGrace: Cancel = () => {};
      this.#sessionOver = () => {
        if (this.#sessions.size === 0 && this.callsInFlight === 0) subscriber.complete();
      };
      for (const session of [...this.#sessions]) session.drain();
      if (!subscriber.closed) cancelGrace = this.options.clock.after(graceMs, () => this.close());
      this.#sessionOver();
      return () => cancelGrace();
    });
  }

  /** Stops immediately. Handlers are unsubscribed, and callers see a lost connection. */
  close(): void {
    this.#isListening = false;
    this.#listener?.close();
    const stopped = new TriptychError('WIRE_CONNECTION_LOST', 'This process is stopping.', { name: this.identity.name });
    for (const session of [...this.#sessions]) session.link.close(stopped);
    for (const client of this.#directClients) client.failAll(stopped);
    this.#ports.deadlines.close();
  }

  // --- called by sessions and direct clients ---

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

  directCallEnded(): void {
    this.#sessionOver();
  }

  #accept(channel: ByteChannel, remote: string): ChannelEvents {
    const session = new ServerSession(this.#ports, this, remote);
    session.link.attach(channel);
    this.#sessions.add(session);
    return session.link;
  }
}
