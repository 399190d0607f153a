/**
 * Calls one peer over a single connection, which is opened on first use and reopened when lost. If a connection attempt is in
 * progress, calls wait for it. After a failed attempt, calls fail immediately, so that the caller can try another replica.
 * A connection with outdated certificates is replaced without a gap: it serves calls until its successor is open.
 */
import { detached } from '@app/caller-context';
import { TriptychError, type CallContext } from '@app/contracts';
import { type Cancel, type Clock, outsideCallers, type Random } from '@app/time';
import { BehaviorSubject, Observable, type Unsubscribable } from 'rxjs';
import type { WireAddress, WireNetwork } from './byte-channel.js';
import { ClientSession, type CallSink, type ClientSessionOwner } from './client-session.js';
import type { ConnectAttempt, ConnectQueue } from './connect-queue.js';
import type { CreditWindow } from './credit.js';
import { DeadlineQueue, type Expiring } from './deadline-queue.js';
import type { LinkPorts } from './frame-link.js';
import type { WireIdentity } from './handshake.js';
import type { LinkFaults } from './link-faults.js';
import { zeroCounts, oldestOf, type CallAccount } from './wire-calls.js';
import { DEFAULT_WIRE_LIMITS, type WireLimits } from './wire-limits.js';

/** The peer that a `WireClient` connects to, the identity that it presents, and its network and limits. */
export interface WireClientOptions {
  readonly address: WireAddress;
  /** The name that the peer must have. If omitted, any process in the cluster is accepted. */
  readonly peer?: string;
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
  readonly clock: Clock;
  readonly random: Random;
  readonly limits?: Partial<WireLimits>;
  /** Returns whether a call only polls, so that it is harmless if it arrives late. See `routineSilenceLimitMs`. */
  readonly isRoutine?: (context: CallContext) => boolean;
  /** Shared by the clients of a process with many peers. */
  readonly queue?: ConnectQueue | undefined;
  readonly faults?: LinkFaults;
  /** The name by which fault rules refer to the peer. Defaults to the peer's name. */
  readonly faultTarget?: string;
  /** Called when the connection opens, when it is lost or an attempt fails, and when the client is closed. */
  readonly onConnection?: (event: ConnectionEvent) => void;
}

export type ConnectionEvent = {
  /** The requested peer name, or the address if no name was given. */
  readonly peer: string;
  /** `host:port` */
  readonly address: string;
} & (
  | { readonly kind: 'up' | 'closed' }
  | { readonly kind: 'down'; readonly error: TriptychError; readonly isHandshakeFailure: boolean }
);

export type WireState =
  /** No call has been made yet, or the client is closed. */
  | { readonly kind: 'idle' }
  | { readonly kind: 'connecting' }
  | { readonly kind: 'up' }
  /** The last connection or attempt failed; the client will try again. */
  | { readonly kind: 'down'; readonly reason: TriptychError };

export class WireClient implements ClientSessionOwner {
  readonly #ports: LinkPorts;
  /** The Unix time at which the monotonic clock started. */
  readonly #clockId: number;
  readonly #state = new BehaviorSubject<WireState>({ kind: 'idle' });
  readonly #waiting = new Set<WaitingCall>();
  /** A copy of `#state.value`. That getter is too slow, because every request reads the state of several peers. */
  #current: WireState = this.#state.value;
  /** The connection that is open or being opened. */
  #session: ClientSession | null = null;
  /** The connection that is being opened to replace `#session`. */
  #successor: ClientSession | null = null;
  /** Draining connections, which close after their last call. */
  readonly #drained = new Set<ClientSession>();
  #failures = 0;
  #cancelReconnect: Cancel | null = null;
  #closed = false;
  readonly #attempt: ConnectAttempt = {
    begin: () => this.#beginAttempt(),
    hasBegunTls: () => this.#session?.link.hasBegunTls === true,
  };

  constructor(private readonly options: WireClientOptions) {
    const limits = { ...DEFAULT_WIRE_LIMITS, ...options.limits };
    this.#clockId = Math.round(options.clock.wallMs() - options.clock.monotonicMs());
    this.#ports = {
      clock: options.clock,
      defer: (task) => options.network.defer(task),
      limits,
      faults: options.faults,
      faultTarget: options.faultTarget,
      isRoutine: options.isRoutine,
      counts: zeroCounts(),
      deadlines: new DeadlineQueue(options.clock),
    };
  }

  /** Emits the current state and then every change. Never completes. */
  readonly state$: Observable<WireState> = this.#state.asObservable();

  get state(): WireState {
    return this.#current;
  }

  get isConnected(): boolean {
    return this.#current.kind === 'up';
  }

  /** The negotiated protocol version. Null while disconnected, in which case calls must be encoded for the oldest version. */
  get version(): number | null {
    return this.#session?.version ?? null;
  }

  /** Number of unfinished calls, including those waiting for a connection. */
  get callsInFlight(): number {
    let count = this.#waiting.size + (this.#session?.callsInFlight ?? 0);
    for (const session of this.#drained) count += session.callsInFlight;
    return count;
  }

  account(): CallAccount {
    const sessions = [...this.#drained, ...(this.#session === null ? [] : [this.#session])];
    return { counts: { ...this.#ports.counts }, oldest: oldestOf(sessions) };
  }

  /**
   * Makes a call on each subscription and emits the remote handler's values. Unsubscribing cancels the handler. Do not modify the
   * payload until it is sent. Emitted bytes are views of a receive buffer, so copy any that you keep.
   *
   * Fails with the handler's error or one of these:
   * - Nothing was sent: WIRE_UNREACHABLE, WIRE_HANDSHAKE_REFUSED, WIRE_OVERLOADED, WIRE_FRAME_TOO_LARGE.
   * - The request may have arrived: WIRE_CONNECTION_LOST, WIRE_DEADLINE, WIRE_PROTOCOL.
   * - The handler has run: WIRE_ANSWER_TOO_LARGE.
   * @param window flow control for a subscriber that processes values asynchronously
   */
  call(pattern: string, payload: unknown, context: CallContext, window?: CreditWindow): Observable<unknown> {
    return detached(new Observable((subscriber) => this.begin(pattern, payload, context, subscriber, window)));
  }

  /**
   * Like `call`, but starts immediately, and does not restore the caller's async context. Returns a handle that cancels the call,
   * or undefined if it has already ended.
   */
  begin(
    pattern: string,
    payload: unknown,
    context: CallContext,
    sink: CallSink,
    window?: CreditWindow,
  ): Unsubscribable | undefined {
    const session = this.#session;
    if (session === null || !this.isConnected) return this.#wait(new WaitingCall(this, pattern, payload, context, sink, window));
    try {
      return session.open(pattern, payload, context, sink, window);
    } catch (error) {
      sink.error(error);
      return undefined;
    }
  }

  /** Opens the connection before the first call needs it. */
  connect(): void {
    if (this.#session === null && this.#cancelReconnect === null && !this.#closed)
      outsideCallers.runInAsyncScope(() => this.#connect());
  }

  /** Closes the client permanently. Calls in flight fail. */
  close(): void {
    this.#closed = true;
    this.#cancelReconnect?.();
    this.#cancelReconnect = null;
    const closed = new TriptychError('WIRE_CONNECTION_LOST', 'This client was closed.', { peer: this.#name });
    for (const session of [...this.#drained]) session.link.close(closed);
    this.#session?.link.close(closed);
    this.#failWaiting(closed);
    this.#ports.deadlines.close();
    this.options.onConnection?.({ kind: 'closed', ...this.#target });
    this.#enter({ kind: 'idle' });
  }

  // --- called by sessions ---

  up(session: ClientSession): void {
    if (session === this.#successor) return this.#replaceWith(session);
    this.options.queue?.remove(this.#attempt);
    if (this.#failures > 0) this.options.clock.activity?.note();
    this.#failures = 0;
    this.options.onConnection?.({ kind: 'up', ...this.#target });
    this.#enter({ kind: 'up' });
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const call of waiting) {
      this.#ports.deadlines.remove(call);
      if (session === this.#session) call.start(session);
      else call.fail(this.unreachable('The connection was lost before the call was sent.'));
    }
  }

  drains(session: ClientSession): void {
    this.#drained.add(session);
    if (session === this.#session)
      this.#lost(new TriptychError('WIRE_UNREACHABLE', 'The peer is shutting down.', { peer: this.#name }));
  }

  outdated(): void {
    if (this.#successor !== null) return;
    this.#successor = this.#open();
  }

  down(session: ClientSession, reason: TriptychError): void {
    if (session === this.#successor) this.#successor = null;
    this.#drained.delete(session);
    if (session === this.#session) this.#lost(reason, session.hasFailedHandshake);
  }

  // --- called by WaitingCall ---

  leave(call: WaitingCall): void {
    this.#waiting.delete(call);
    this.#ports.deadlines.remove(call);
  }

  unreachable(why: string, cause?: unknown): TriptychError {
    const { host, port } = this.options.address;
    return new TriptychError('WIRE_UNREACHABLE', why, { peer: this.#name, address: `${host}:${port}` }, { cause });
  }

  get #name(): string {
    return this.options.peer ?? '?';
  }

  get #target(): Pick<ConnectionEvent, 'peer' | 'address'> {
    const address = `${this.options.address.host}:${this.options.address.port}`;
    return { peer: this.options.peer ?? address, address };
  }

  #enter(state: WireState): void {
    this.#current = state;
    this.#state.next(state);
  }

  #wait(call: WaitingCall): WaitingCall | undefined {
    if (this.#closed) call.fail(this.unreachable('This client was closed.'));
    else if (this.state.kind === 'down') call.fail(this.#unreachableNow(this.state.reason));
    else if (this.#waiting.size >= this.#ports.limits.maxCallsWaiting) {
      call.fail(new TriptychError('WIRE_OVERLOADED', 'Too many calls are waiting for this connection.', { peer: this.#name }));
    } else {
      this.#waiting.add(call);
      this.#ports.deadlines.add(call, this.#ports.clock.monotonicMs());
      this.connect();
      return call;
    }
    return undefined;
  }

  #unreachableNow(reason: TriptychError): TriptychError {
    return reason.code === 'WIRE_HANDSHAKE_REFUSED' ? reason : this.unreachable(reason.message, reason);
  }

  #connect(): void {
    const { queue } = this.options;
    if (queue === undefined) return this.#beginAttempt();
    this.#cancelReconnect = () => queue.remove(this.#attempt);
    queue.add(this.#attempt);
  }

  #beginAttempt(): void {
    this.#cancelReconnect = null;
    if (this.options.faults?.refuses(this.options.faultTarget ?? this.#name) === true)
      return this.#lost(this.unreachable('Refused by an injected fault.'));
    this.#session = this.#open();
    // Notify last, because a subscriber may synchronously make a call or close the client.
    this.#enter({ kind: 'connecting' });
  }

  #open(): ClientSession {
    const { network, address, identity, peer } = this.options;
    const session = new ClientSession(this.#ports, identity, this.#clockId, peer, this);
    session.link.attach(network.connect(address, session.link));
    return session;
  }

  #replaceWith(successor: ClientSession): void {
    const old = this.#session!;
    this.#session = successor;
    this.#successor = null;
    this.#drained.add(old);
    old.retire();
  }

  /** Schedules the reconnect before notifying subscribers, which may synchronously make another call. */
  #lost(reason: TriptychError, isHandshakeFailure = false): void {
    this.#session = null;
    this.options.queue?.remove(this.#attempt);
    this.#successor?.link.close(reason);
    if (this.#closed) return;
    const { reconnectMinMs, reconnectMaxMs } = this.#ports.limits;
    const ceilingMs = Math.min(reconnectMaxMs, reconnectMinMs * 2 ** Math.min(this.#failures++, 30));
    this.#cancelReconnect = this.options.clock.after(this.options.random.fraction() * ceilingMs, () => this.#connect());
    this.options.onConnection?.({ kind: 'down', ...this.#target, error: reason, isHandshakeFailure });
    this.#enter({ kind: 'down', reason });
    this.#failWaiting(reason);
  }

  #failWaiting(reason: TriptychError): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const call of waiting) {
      this.#ports.deadlines.remove(call);
      call.fail(this.#unreachableNow(reason));
    }
  }
}

/** A call that is waiting for a connection and has not been sent. */
class WaitingCall implements Expiring {
  readonly deadlineMs: number;
  #started: { unsubscribe(): void } | null = null;
  #over = false;

  constructor(
    private readonly client: WireClient,
    private readonly pattern: string,
    private readonly payload: unknown,
    private readonly context: CallContext,
    private readonly sink: CallSink,
    private readonly window: CreditWindow | undefined,
  ) {
    this.deadlineMs = context.deadlineMs;
  }

  start(session: ClientSession): void {
    if (this.#over) return;
    try {
      this.#started = session.open(this.pattern, this.payload, this.context, this.sink, this.window);
    } catch (error) {
      this.sink.error(error);
    }
  }

  fail(error: TriptychError): void {
    if (this.#over) return;
    this.#over = true;
    this.sink.error(error);
  }

  expire(): void {
    this.client.leave(this);
    this.fail(this.client.unreachable('The deadline passed before a connection was open.'));
  }

  unsubscribe(): void {
    this.#over = true;
    this.client.leave(this);
    this.#started?.unsubscribe();
  }
}
