/**
 * The client end of one connection, from HELLO to close, implemented as pure logic over a byte channel and a clock. A call ends
 * exactly once: on COMPLETE or ERROR from the peer, at its deadline, on unsubscription, or when the connection is lost.
 *
 * After a connection loss, a writer must know whether its request may have arrived. A request that was still queued fails with
 * WIRE_UNREACHABLE. A request that was handed to the network fails with WIRE_CONNECTION_LOST.
 */
import { TriptychError, type CallContext } from '@app/contracts';
import { type Cancel, InFlightMap } from '@app/time';
import type { CreditWindow } from './credit.js';
import type { Expiring } from './deadline-queue.js';
import { FrameKind, GOAWAY_REPLACE } from './frame.js';
import { FrameLink, type LinkOwner, type LinkPorts } from './frame-link.js';
import {
  certificateRefusal,
  commonVersion,
  decodeGreeting,
  encodeGreeting,
  greetingOf,
  received,
  redacted,
  refusal,
  refusalOf,
  type Greeting,
  type WireIdentity,
} from './handshake.js';
import { isHandshakeFailure } from './handshake-failure.js';
import { stampOf } from './transit-delay.js';
import { inFlight, onlyWaits, type CallEnd, type CallInFlight } from './wire-calls.js';
import { decodeError } from './wire-error.js';

/** Receives the outcome of a call. An RxJS Subscriber satisfies this interface. */
export interface CallSink {
  /** @internal In a direct call, the request is not copied, and the reply is not encoded. Neither side may change them. */
  readonly sharesValues?: boolean;
  next(value: unknown): void;
  error(error: unknown): void;
  complete(): void;
}

export interface ClientSessionOwner {
  /** Called when the handshake has succeeded and calls can be made. */
  up(session: ClientSession): void;
  /** Called when the peer is shutting down. Calls in flight finish, but no new calls may start. */
  drains(session: ClientSession): void;
  /** Called when either end wants a new connection. Calls can still be made. */
  outdated(): void;
  /** Called when the connection is lost, before the calls in flight fail. */
  down(session: ClientSession, reason: TriptychError): void;
}

/** The errors that peers have sent in response to calls. */
const peerErrors = new WeakSet<TriptychError>();

/**
 * Returns whether a call that failed with `error` certainly did not reach its peer. The error code is not sufficient, because a
 * handler may propagate a wire error from one of its own dependencies.
 */
export const wasNotSent = (error: unknown): boolean =>
  error instanceof TriptychError && error.applied === 'no' && !peerErrors.has(error);

/** How long calls may continue on a connection that has been replaced. The limit is needed because a stream may never end. */
const RETIRE_GRACE_MS = 10_000;

type Phase = 'connecting' | 'open' | 'draining' | 'dead';

export class ClientSession implements LinkOwner {
  readonly link: FrameLink;
  /** The negotiated protocol version, or null until the handshake is complete. */
  version: number | null = null;
  /** Whether the connection has ended because its TLS or wire handshake failed. */
  hasFailedHandshake = false;
  readonly #greeting: Greeting;
  #phase: Phase = 'connecting';
  #refusedWith: TriptychError | null = null;
  #lastId = 0;
  readonly #calls = new InFlightMap<number, ClientCall>();
  #waitingCount = 0;
  readonly #cancelConnectTimeout: Cancel;
  #cancelGrace: Cancel = () => {};

  /** @param peer the name that the peer must have, or undefined to accept any process in the cluster */
  constructor(
    readonly ports: LinkPorts,
    identity: WireIdentity,
    clockId: number,
    private readonly peer: string | undefined,
    private readonly owner: ClientSessionOwner,
  ) {
    this.link = new FrameLink(ports, this, peer ?? '?');
    const { limits } = ports;
    const { connectTimeoutMs } = limits;
    this.#greeting = { ...greetingOf(identity, limits.maxFrameBytes, limits.maxVersion), clockId };
    this.#cancelConnectTimeout = this.link.afterConnectTimeout(() =>
      this.link.close(
        new TriptychError('WIRE_UNREACHABLE', 'The peer did not respond in time.', { peer: this.link.peer, connectTimeoutMs }),
      ),
    );
  }

  get callsInFlight(): number {
    return this.#calls.size - this.#waitingCount;
  }

  /** Oldest first. */
  *inFlight(): IterableIterator<CallInFlight> {
    const nowMs = this.ports.clock.monotonicMs();
    for (const { pattern, context } of this.#calls.values()) yield inFlight(pattern, this.link.peer, context, nowMs);
  }

  /**
   * Starts a call on an open session. Unsubscribing from the returned call sends CANCEL.
   * @throws TriptychError WIRE_DEADLINE, WIRE_OVERLOADED, WIRE_FRAME_TOO_LARGE or REQUEST_INVALID, in which case nothing was sent
   */
  open(pattern: string, payload: unknown, context: CallContext, sink: CallSink, window?: CreditWindow): ClientCall {
    const { clock, limits } = this.ports;
    const nowMs = clock.monotonicMs();
    if (!(context.deadlineMs > nowMs)) {
      throw new TriptychError('WIRE_DEADLINE', 'The deadline had passed before the call was sent.', { pattern, sent: false });
    }
    if (this.#calls.size >= limits.maxCallsInFlight || this.link.unsentBytes > limits.maxUnsentBytes) {
      const details = { peer: this.link.peer, callsInFlight: this.#calls.size, unsentBytes: this.link.unsentBytes };
      throw new TriptychError('WIRE_OVERLOADED', 'Too many calls or bytes are in flight to this peer.', details);
    }
    const id = this.#nextId();
    const credit = window?.size ?? limits.creditWindow;
    const offset = this.link.sendRequest(id, pattern, payload, context, nowMs, credit);
    const call = new ClientCall(this, id, pattern, context, offset, sink, credit, window);
    this.#calls.set(id, call);
    if (onlyWaits(pattern)) this.#waitingCount++;
    this.link.wake();
    this.ports.counts.begun++;
    this.ports.deadlines.add(call, nowMs);
    return call;
  }

  /** Called by ClientCall when the call has ended locally. Sends CANCEL if `cancel` is true. */
  settled(call: ClientCall, end: CallEnd, cancel: boolean): void {
    this.#calls.delete(call.id);
    if (onlyWaits(call.pattern)) this.#waitingCount--;
    this.ports.counts[end]++;
    this.ports.deadlines.remove(call);
    if (this.#phase === 'dead') return;
    if (cancel) this.link.sendSignal(FrameKind.cancel, call.id, call.pattern);
    if (this.#phase === 'draining' && this.callsInFlight === 0) this.link.end();
  }

  /** Closes the connection once its calls in flight have ended. Called when another connection has replaced this one. */
  retire(): void {
    this.#phase = 'draining';
    if (this.callsInFlight === 0) return this.link.end();
    const replaced = new TriptychError('WIRE_CONNECTION_LOST', 'The connection was replaced.', { peer: this.link.peer });
    this.#cancelGrace = this.ports.clock.after(RETIRE_GRACE_MS, () => this.link.close(replaced));
  }

  // --- link events ---

  outdated(): void {
    if (this.#phase === 'open') this.owner.outdated();
  }

  opened(): void {
    this.link.sendBody(FrameKind.hello, encodeGreeting({ ...this.#greeting, stamp: stampOf(this.ports.clock.monotonicMs()) }));
  }

  frame(kind: number, id: number, bytes: Buffer, start: number, end: number): void {
    if (kind === FrameKind.goaway && id === GOAWAY_REPLACE) return this.outdated();
    if (kind === FrameKind.goaway) return this.#goaway(bytes, start, end);
    if (this.#phase === 'connecting') return this.#handshake(kind, bytes, start, end);
    const call = this.#calls.get(id);
    switch (kind) {
      case FrameKind.result: {
        const value = this.link.decodePayload(bytes, start, end);
        call?.lastValue(value);
        return;
      }
      case FrameKind.next: {
        const value = this.link.decodePayload(bytes, start, end);
        call?.value(value);
        return;
      }
      case FrameKind.complete:
        call?.completed();
        return;
      case FrameKind.error: {
        if (call === undefined) return;
        const error = decodeError(this.link.decodePayload(bytes, start, end));
        peerErrors.add(error);
        return call.failed(error);
      }
      default:
        throw new TriptychError('WIRE_PROTOCOL', 'The server sent an unexpected kind of frame.', { kind });
    }
  }

  lost(reason: TriptychError): void {
    this.hasFailedHandshake = this.#phase === 'connecting' && isHandshakeFailure(reason, this.link.hasBegunTls);
    this.#phase = 'dead';
    this.#cancelConnectTimeout();
    this.#cancelGrace();
    this.owner.down(this, this.#refusedWith ?? reason);
    for (const call of this.#calls.values()) call.failed(this.#lossOf(call, reason));
  }

  #lossOf(call: ClientCall, reason: TriptychError): TriptychError {
    const details = { peer: this.link.peer, pattern: call.pattern };
    if (!this.link.isHandedOver(call.offset)) {
      return new TriptychError('WIRE_UNREACHABLE', `The request was not sent: ${reason.message}`, details, { cause: reason });
    }
    const code = reason.code === 'WIRE_PROTOCOL' ? reason.code : 'WIRE_CONNECTION_LOST';
    return new TriptychError(code, reason.message, details, { cause: reason });
  }

  #handshake(kind: number, bytes: Buffer, start: number, end: number): void {
    if (kind === FrameKind.refuse) {
      this.#refusedWith = received(decodeError(this.link.decodePayload(bytes, start, end)));
      this.link.close(this.#refusedWith);
      return;
    }
    if (kind !== FrameKind.welcome)
      throw new TriptychError('WIRE_PROTOCOL', 'The peer sent an unexpected response to HELLO.', { kind });
    const theirs = decodeGreeting(bytes.subarray(start, end));
    const wrongName = this.peer !== undefined && theirs.name !== this.peer ? refusal('name', this.peer, theirs.name) : undefined;
    const refused = certificateRefusal(this.link.certificate, theirs) ?? refusalOf(this.#greeting, theirs) ?? wrongName;
    if (refused !== undefined) {
      // Send the reason, because the server has accepted the connection and would otherwise just see it close.
      this.link.closeWithReason(FrameKind.goaway, refused, redacted(refused));
      return;
    }
    this.#cancelConnectTimeout();
    this.#phase = 'open';
    this.version = commonVersion(this.#greeting, theirs);
    this.link.peer = theirs.name;
    this.link.stampsRequests = theirs.stamp !== undefined;
    this.link.established(theirs.maxFrameBytes);
    this.owner.up(this);
  }

  #goaway(bytes: Buffer, start: number, end: number): void {
    if (end > start) {
      this.link.close(decodeError(this.link.decodePayload(bytes, start, end)));
      return;
    }
    this.#phase = 'draining';
    this.owner.drains(this);
    if (this.callsInFlight === 0) this.link.end();
  }

  #nextId(): number {
    do this.#lastId = (this.#lastId + 1) >>> 0;
    while (this.#lastId === 0 || this.#calls.has(this.#lastId));
    return this.#lastId;
  }
}

export class ClientCall implements Expiring {
  readonly deadlineMs: number;
  queued: Expiring['queued'];
  #over = false;
  /** Number of values that the peer may still send. */
  #granted: number;
  /** Number of values consumed since credit was last granted. */
  #consumedCount = 0;

  constructor(
    private readonly session: ClientSession,
    readonly id: number,
    readonly pattern: string,
    readonly context: CallContext,
    readonly offset: number,
    private readonly sink: CallSink,
    private readonly credit: number,
    private readonly window: CreditWindow | undefined,
  ) {
    this.deadlineMs = context.deadlineMs;
    this.#granted = credit;
    window?.bind((count) => this.#consumed(count));
  }

  unsubscribe(): void {
    if (!this.#over) this.#end('cancelled', true);
  }

  expire(): void {
    const details = { peer: this.session.link.peer, pattern: this.pattern, sent: true };
    this.#fail(new TriptychError('WIRE_DEADLINE', 'The deadline passed before the response arrived.', details), 'expired', true);
  }

  value(value: unknown): void {
    this.#spend();
    this.sink.next(value);
    if (this.window === undefined) this.#consumed(1);
  }

  lastValue(value: unknown): void {
    this.#spend();
    this.#end('answered', false);
    this.sink.next(value);
    this.sink.complete();
  }

  completed(): void {
    this.#end('answered', false);
    this.sink.complete();
  }

  failed(error: TriptychError): void {
    this.#fail(error, 'failed', false);
  }

  #fail(error: TriptychError, end: CallEnd, cancel: boolean): void {
    if (this.#over) return;
    this.#end(end, cancel);
    this.sink.error(error);
  }

  #spend(): void {
    if (this.#granted === 0) {
      throw new TriptychError('WIRE_PROTOCOL', 'The peer sent more values than it was granted.', { pattern: this.pattern });
    }
    this.#granted--;
  }

  /** Grants new credit once half the window is consumed, so that one CREDIT frame covers many values. */
  #consumed(count: number): void {
    if (this.#over) return;
    this.#consumedCount += count;
    if (2 * this.#consumedCount < this.credit) return;
    this.#granted += this.#consumedCount;
    this.session.link.sendCredit(this.id, this.#consumedCount, this.pattern);
    this.#consumedCount = 0;
  }

  #end(end: CallEnd, cancel: boolean): void {
    this.#over = true;
    this.session.settled(this, end, cancel);
  }
}
