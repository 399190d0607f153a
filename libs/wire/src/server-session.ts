/**
 * The server end of one connection, implemented as pure logic over a byte channel and a clock. It validates HELLO, runs a handler
 * for each REQUEST, and sends the handler's values as the caller's credit allows. It unsubscribes from the handler on CANCEL, at
 * the deadline, or when the connection is lost.
 */
import { crc32 } from 'node:zlib';
import { certifiedRights, TriptychError } from '@app/contracts';
import { type Cancel, InFlightMap } from '@app/time';
import { FrameKind, GOAWAY_REPLACE, OLDEST_WIRE_VERSION, readUint32 } from './frame.js';
import { FrameLink, type LinkOwner, type LinkPorts } from './frame-link.js';
import {
  certificateRefusal,
  commonVersion,
  decodeGreeting,
  encodeGreeting,
  greetingOf,
  isEarlierRelease,
  received,
  refusal,
  refusalOf,
  type Peer,
  type WireIdentity,
} from './handshake.js';
import { explained, isHandshakeFailure } from './handshake-failure.js';
import { readRequestHead } from './request-head.js';
import { ServerCall, type CallSession } from './server-call.js';
import { LATE_MS, STAMP_BYTES, stampOf, type TransitDelay, type TransitDelays } from './transit-delay.js';
import { inFlight, onlyWaits, type CallInFlight } from './wire-calls.js';
import { decodeError } from './wire-error.js';
import type { HandlerEntry, WireReport } from './wire-handler.js';

const EXPIRY_SPREAD_MS = 60 * 60 * 1000;
const EXPIRY_CHECK_MS = 10 * 60 * 1000;
const GOAWAY = 'The peer closed the connection because of a protocol error by this process.';

export interface ServerSessionOwner {
  readonly identity: WireIdentity;
  readonly draining: boolean;
  readonly transitDelays: TransitDelays;
  handlerFor(pattern: string): HandlerEntry | undefined;
  report(report: WireReport): void;
  /** Called once, after all handlers have been unsubscribed. */
  over(session: ServerSession): void;
}

export class ServerSession implements LinkOwner, CallSession {
  readonly link: FrameLink;
  peer: Peer;
  /** The negotiated protocol version, valid once the handshake is complete. */
  version = OLDEST_WIRE_VERSION;
  #open = false;
  /** Null if the client sends no stamps. */
  #transit: TransitDelay | null = null;
  readonly #calls = new InFlightMap<number, ServerCall>();
  #waitingCount = 0;
  readonly #cancelHelloTimeout: Cancel;
  #cancelExpiry: Cancel = () => {};
  #cancelRoundTrip: Cancel | null = null;

  constructor(
    readonly ports: LinkPorts,
    readonly owner: ServerSessionOwner,
    remote: string,
  ) {
    this.peer = { name: '?', role: '?', remote };
    this.link = new FrameLink(ports, this, '?');
    this.#cancelHelloTimeout = this.link.afterConnectTimeout(() =>
      this.link.close(
        new TriptychError('WIRE_PROTOCOL', 'The peer did not send HELLO in time.', { remote }, { reasonCode: 'hello-timeout' }),
      ),
    );
  }

  get callsInFlight(): number {
    return this.#calls.size - this.#waitingCount;
  }

  /** Whether the handshake is complete. */
  get isOpen(): boolean {
    return this.#open;
  }

  /** Oldest first. */
  *inFlight(): IterableIterator<CallInFlight> {
    const nowMs = this.ports.clock.monotonicMs();
    for (const { pattern, context } of this.#calls.values()) yield inFlight(pattern, this.peer.name, context, nowMs);
  }

  /** Asks the client to start no new calls. The client closes the connection once its calls in flight have ended. */
  drain(): void {
    if (this.#open) this.link.sendSignal(FrameKind.goaway, 0);
    else this.link.close(refusal('draining', this.owner.identity.name, this.peer.name));
  }

  settled(call: ServerCall): void {
    this.#calls.delete(call.id);
    if (onlyWaits(call.pattern)) this.#waitingCount--;
    this.ports.deadlines.remove(call);
  }

  /** If the peer is not reading its responses, closes the connection and returns false. */
  ensurePeerReads(): boolean {
    const { unsentBytes } = this.link;
    if (unsentBytes <= this.ports.limits.maxUnsentBytes) return true;
    const details = { peer: this.peer.name, unsentBytes };
    this.link.closeWithReason(
      FrameKind.goaway,
      new TriptychError('WIRE_PROTOCOL', 'The peer is not reading its responses.', details),
    );
    return false;
  }

  // --- link events ---

  opened(): void {}

  outdated(): void {
    if (this.#open) this.link.sendSignal(FrameKind.goaway, GOAWAY_REPLACE);
  }

  pinged(stamp: number): void {
    this.#delayOf(stamp, this.ports.clock.monotonicMs());
  }

  ponged(stamp: number, roundTripMs: number): void {
    this.#delayOf(stamp, this.ports.clock.monotonicMs(), roundTripMs);
  }

  frame(kind: number, id: number, bytes: Buffer, start: number, end: number): void {
    if (!this.#open) return this.#hello(kind, bytes, start, end);
    switch (kind) {
      case FrameKind.request:
        return this.#request(id, bytes, start, end);
      case FrameKind.cancel:
        this.ports.counts.cancelsHeard++;
        this.#calls.get(id)?.leave();
        return;
      case FrameKind.credit:
        if (end - start !== 4) throw new TriptychError('WIRE_PROTOCOL', 'The peer sent an invalid CREDIT.');
        this.#calls.get(id)?.granted(readUint32(bytes, start));
        return;
      case FrameKind.goaway:
        return this.link.close(this.#goawayReason(bytes, start, end));
      default:
        throw new TriptychError('WIRE_PROTOCOL', 'The client sent an unexpected kind of frame.', { kind });
    }
  }

  lost(error: TriptychError): void {
    this.#cancelHelloTimeout();
    this.#cancelExpiry();
    this.#cancelRoundTrip?.();
    for (const call of this.#calls.values()) call.leave();
    const isRefused = error.code === 'WIRE_HANDSHAKE_REFUSED';
    const hasFailed = (isRefused || !this.#open) && isHandshakeFailure(error, this.link.hasBegunTls);
    const kind = isRefused ? 'peer-refused' : 'connection-lost';
    this.owner.report({ kind, error, peer: this.peer, ...(hasFailed && { error: explained(error), isHandshakeFailure: true }) });
    this.owner.over(this);
  }

  /** Decodes the reason for a GOAWAY. A client that rejects the WELCOME includes one. */
  #goawayReason(bytes: Buffer, start: number, end: number): TriptychError {
    const told = end > start ? decodeError(this.link.decodePayload(bytes, start, end)) : undefined;
    if (told?.code === 'WIRE_HANDSHAKE_REFUSED') return received(told);
    return new TriptychError('WIRE_CONNECTION_LOST', GOAWAY, { peer: this.peer.name });
  }

  #hello(kind: number, bytes: Buffer, start: number, end: number): void {
    if (kind !== FrameKind.hello) throw new TriptychError('WIRE_PROTOCOL', 'The peer did not begin with HELLO.', { kind });
    const { identity } = this.owner;
    const theirs = decodeGreeting(bytes.subarray(start, end));
    const { name, role, release } = theirs;
    this.peer = { name, role, remote: this.peer.remote, ...(release !== undefined && { release }) };
    if (isEarlierRelease(theirs)) this.peer = { ...this.peer, isEarlier: true };
    const { certificate } = this.link;
    const rights = certificate && certifiedRights(certificate.uris, theirs);
    if (rights !== undefined) this.peer = { ...this.peer, role: 'application', rights };
    this.link.peer = theirs.name;
    const { maxFrameBytes, maxVersion } = this.ports.limits;
    const ours = greetingOf(identity, maxFrameBytes, maxVersion);
    const refused =
      (rights ? undefined : certificateRefusal(certificate, theirs)) ??
      refusalOf(ours, theirs) ??
      this.#localRefusal(theirs.name);
    this.#cancelHelloTimeout();
    if (refused !== undefined) {
      this.link.refuse(refused);
      return;
    }
    this.#open = true;
    this.version = commonVersion(ours, theirs);
    const nowMs = this.ports.clock.monotonicMs();
    if (theirs.stamp !== undefined) {
      this.#transit = this.owner.transitDelays.connected(name, theirs.clockId, theirs.stamp, nowMs);
      this.#delayOf(theirs.stamp, nowMs);
    }
    this.link.sendBody(FrameKind.welcome, encodeGreeting(this.#transit === null ? ours : { ...ours, stamp: stampOf(nowMs) }));
    this.link.established(theirs.maxFrameBytes);
    this.#drainBeforeExpiry();
  }

  /**
   * Drains the connection before either certificate expires, because certificates are checked only when connecting. Both
   * processes should have renewed their certificates by then. The drains are spread over the last hour before expiry, so that
   * connections do not all close at once.
   */
  #drainBeforeExpiry(): void {
    const { certificate } = this.link;
    if (certificate === undefined) return;
    const { clock } = this.ports;
    const earlyMs = crc32(`${this.owner.identity.name} ${this.peer.name}`) % EXPIRY_SPREAD_MS;
    const isLast = certificate.validUntilMs - earlyMs <= clock.wallMs();
    const endMs = certificate.validUntilMs - (isLast ? 0 : earlyMs);
    // Wait in steps, because timers are limited to a few weeks and the wall clock may be adjusted.
    const wait = (): void => {
      const leftMs = endMs - clock.wallMs();
      if (leftMs <= 0) this.drain();
      else this.#cancelExpiry = clock.after(Math.min(leftMs, EXPIRY_CHECK_MS), wait);
    };
    wait();
  }

  /** Returns the delay of a stamp in ms. If it is late, a round trip will show whether the client's clock has stood still. */
  #delayOf(stamp: number, nowMs: number, roundTripMs?: number): number {
    const delayMs = this.#transit?.observe(stamp, nowMs, roundTripMs) ?? 0;
    if (delayMs > LATE_MS)
      this.#cancelRoundTrip ??= this.ports.clock.after(Math.max(LATE_MS, this.#transit!.lateUntilMs - nowMs), () => {
        this.#cancelRoundTrip = null;
        this.link.ping();
      });
    return delayMs;
  }

  #localRefusal(name: string): TriptychError | undefined {
    if (this.owner.draining) return refusal('draining', this.owner.identity.name, name);
    if (this.ports.faults?.refuses(name) === true) return refusal('fault', this.owner.identity.name, name);
    return undefined;
  }

  #request(id: number, bytes: Buffer, start: number, end: number): void {
    if (this.#calls.has(id)) throw new TriptychError('WIRE_PROTOCOL', 'The peer reused the id of a call in flight.', { id });
    if (!this.ensurePeerReads()) return;
    const { clock, limits, tracing } = this.ports;
    const nowMs = clock.monotonicMs();
    const headStart = this.#transit === null ? start : start + STAMP_BYTES;
    const delayMs = headStart === start || headStart > end ? 0 : this.#delayOf(readUint32(bytes, start), nowMs);
    const { pattern, context, credit, payloadStart } = readRequestHead(bytes, headStart, end, nowMs - delayMs);
    // The polls of other processes must not keep this one from becoming idle.
    if (context.principal.kind !== 'service') clock.activity?.note();
    const payload = this.link.decodePayload(bytes, payloadStart, end);
    const span = context.span === undefined ? null : (tracing?.begin(context) ?? null);
    const call = new ServerCall(this, id, pattern, span === null ? context : { ...context, span: span.id }, credit, nowMs, span);
    if (delayMs > 0 && context.deadlineMs <= nowMs) {
      call.sendError(new TriptychError('WIRE_DEADLINE', 'The request arrived after its deadline.', { pattern, delayMs }));
      return;
    }
    if (this.#calls.size >= limits.maxCallsInFlight) {
      const details = { callsInFlight: this.#calls.size };
      call.sendError(new TriptychError('WIRE_OVERLOADED', 'Too many calls are in flight on this connection.', details));
      return;
    }
    const answering = this.owner.handlerFor(pattern);
    if (answering === undefined) {
      call.sendError(new TriptychError('ROUTE_UNKNOWN', 'This process has no handler for the pattern.', { pattern }));
      return;
    }
    this.#calls.set(id, call);
    if (onlyWaits(pattern)) this.#waitingCount++;
    // An idle server leaves the heartbeats of a poll to its client, and saves a timer.
    else if (clock.activity?.isIdle !== true) this.link.wake();
    this.ports.counts.begun++;
    call.run(answering, payload);
  }
}
