/**
 * One end of a connection, owned by a client or server session. It receives frames, sends them in one batch per tick, sends
 * heartbeats, and reports the loss of the connection once.
 *
 * A peer that is silent for `silenceLimitMs` is considered dead. Two kinds of time do not count as silence:
 * - Stalls of the local event loop, because the peer's bytes may be waiting unread (Lifeguard: Dadgar et al., 2018).
 * - Time with no call in flight. An idle link pings only every `keepaliveMs`. With two heartbeats per second on every connection,
 *   each node in a 72-node cluster would handle 580 per second. In an idle process, it pings once a minute.
 */
import { TriptychError, type CallContext, type Tracing } from '@app/contracts';
import { afterNoticing, afterReading, type Cancel, type Clock, pollTimers, TICK_MS } from '@app/time';
import type { ByteChannel, ChannelEvents, PeerCertificate } from './byte-channel.js';
import type { DeadlineQueue } from './deadline-queue.js';
import { FRAME_HEADER_BYTES, FrameDecoder, FrameKind, HANDSHAKE_MAX_FRAME_BYTES, readUint32, writeUint32 } from './frame.js';
import { redacted } from './handshake.js';
import { FaultyLine, type LinkFaults } from './link-faults.js';
import { Outbox } from './outbox.js';
import { encodeSelfContained, PayloadDecoder, PayloadEncoder, type EncodedPayload } from './payload-codec.js';
import { requestHeadBytes, writeRequestHead } from './request-head.js';
import { STAMP_BYTES, stampOf } from './transit-delay.js';
import { encodeError } from './wire-error.js';
import type { WireLimits } from './wire-limits.js';
import type { CallCounts } from './wire-calls.js';

export interface LinkOwner {
  readonly callsInFlight: number;
  opened(): void;
  /** See `ChannelEvents.outdated`. */
  outdated(): void;
  /** @throws TriptychError WIRE_PROTOCOL if the peer violated the protocol, which closes the connection */
  frame(kind: number, id: number, bytes: Buffer, start: number, end: number): void;
  /** Called with the stamp in each PING. */
  pinged?(stamp: number): void;
  /** Called with the stamp in each PONG that has one, and the time since its PING was sent. */
  ponged?(stamp: number, roundTripMs: number): void;
  /** Called once, when the connection ends. */
  lost(reason: TriptychError): void;
}

export interface LinkPorts {
  readonly clock: Clock;
  readonly defer: (task: () => void) => void;
  readonly limits: WireLimits;
  readonly faults?: LinkFaults | undefined;
  /** See WireClientOptions. */
  readonly faultTarget?: string | undefined;
  /** See WireClientOptions. A server has none. */
  readonly isRoutine?: ((context: CallContext) => boolean) | undefined;
  readonly counts: CallCounts;
  readonly tracing?: Tracing | undefined;
  readonly deadlines: DeadlineQueue;
}

/**
 * Returned in place of an offset for a frame that an injected fault may delay. The frame counts as sent, since it may still go
 * out.
 */
const DIVERTED = -1;
/** Shorter than the time after which firewalls forget a connection. Clocks drift by only a few ms in this time (transit-delay.ts). */
const IDLE_KEEPALIVE_MS = 60_000;
/** A client that has sent no stamp for this long pings at its next keepalive, even if the server's pings show that it is alive. */
const STAMP_AGE_MAX_MS = 30_000;

export class FrameLink implements ChannelEvents {
  /** Set by a client whose server expects stamps. */
  stampsRequests = false;
  readonly #clock: Clock;
  readonly #limits: WireLimits;
  readonly #outbox = new Outbox();
  readonly #encoder = new PayloadEncoder();
  readonly #payloads = new PayloadDecoder();
  readonly #decoder: FrameDecoder;
  readonly #line: FaultyLine | undefined;
  #channel: ByteChannel | null = null;
  #closed = false;
  #flushDue = false;
  #maxFrameBytes: number;
  #lastReceivedMs = 0;
  /** The outbox offset at the last heartbeat, and the number of bytes received since. */
  #offsetAtHeartbeat = 0;
  #receivedBytes = 0;
  #stampedAtMs = 0;
  /** Whether a request other than a routine one has been sent since the link was last idle. */
  #isUrgent = false;
  #cancelHeartbeat: Cancel | null = null;
  /** When the link became idle, or null while a call is in flight. */
  #idleSinceMs: number | null = null;

  /** @param peer the peer's name, if known, for errors and fault injection */
  constructor(
    private readonly ports: LinkPorts,
    private readonly owner: LinkOwner,
    public peer: string,
  ) {
    this.#clock = ports.clock;
    this.#limits = ports.limits;
    this.#maxFrameBytes = ports.limits.maxFrameBytes;
    this.#decoder = new FrameDecoder(HANDSHAKE_MAX_FRAME_BYTES, (kind, id, bytes, start, end) => {
      if (kind === FrameKind.ping) this.#pinged(id);
      else if (kind !== FrameKind.pong) this.owner.frame(kind, id, bytes, start, end);
      else if (end - start === STAMP_BYTES)
        this.owner.ponged?.(readUint32(bytes, start), (stampOf(this.#clock.monotonicMs()) - id) >>> 0);
    });
    if (ports.faults !== undefined) {
      const refused = () =>
        this.close(new TriptychError('WIRE_CONNECTION_LOST', 'Cut off by an injected fault.', { peer: this.peer }));
      this.#line = new FaultyLine(
        ports.faults,
        ports.clock,
        () => ports.faultTarget ?? this.peer,
        (frame) => this.#append(frame),
        refused,
      );
    }
  }

  attach(channel: ByteChannel): void {
    this.#channel = channel;
  }

  get certificate(): PeerCertificate | undefined {
    return this.#channel?.certificate;
  }

  get hasBegunTls(): boolean {
    return this.#channel?.hasBegunTls === true;
  }

  /** Calls `task` when the time for the handshake is over. */
  afterConnectTimeout(task: () => void): Cancel {
    const { connectTimeoutMs, tlsExtensionMs = 0 } = this.#limits;
    const wait = (delayMs: number, then: () => void): Cancel =>
      afterReading(this.#clock, this.#clock.monotonicMs(), delayMs, then);
    let cancel = wait(connectTimeoutMs, () => {
      if (tlsExtensionMs > 0 && this.hasBegunTls) cancel = wait(tlsExtensionMs, task);
      else task();
    });
    return () => cancel();
  }

  /** Called after the handshake to allow larger frames and start heartbeats. */
  established(peerMaxFrameBytes: number): void {
    // Always allow at least a handshake frame, so that an error fits regardless of the limit that the peer claims (even NaN).
    const theirs = peerMaxFrameBytes >= HANDSHAKE_MAX_FRAME_BYTES ? peerMaxFrameBytes : HANDSHAKE_MAX_FRAME_BYTES;
    this.#maxFrameBytes = Math.min(this.#limits.maxFrameBytes, theirs);
    this.#decoder.maxFrameBytes = this.#limits.maxFrameBytes;
    this.#lastReceivedMs = this.#stampedAtMs = this.#clock.monotonicMs();
    this.#scheduleHeartbeat();
  }

  /** Resumes heartbeats. Called when a call starts at either end, or when a partial frame arrives. */
  wake(): void {
    if (this.#idleSinceMs === null) return;
    this.#cancelHeartbeat!();
    this.#endIdling();
    this.#scheduleHeartbeat();
  }

  /** Number of bytes that the peer's host has not yet accepted, including those queued in this tick. */
  get unsentBytes(): number {
    return (this.#channel?.unsentBytes ?? 0) + this.#outbox.offset - this.#outbox.takenOffset;
  }

  /** Whether the frame at `offset` has been handed to the network, so the peer may have received it. */
  isHandedOver(offset: number): boolean {
    return offset < this.#outbox.takenOffset;
  }

  // --- sending: each method returns the frame's offset; `pattern` is used for fault injection ---

  sendSignal(kind: number, id: number, pattern?: string): number {
    const out = this.#target();
    return this.#sent(out, out.commit(kind, id, out.begin(0)), pattern);
  }

  sendCredit(id: number, credit: number, pattern: string): number {
    return this.#sendUint32(FrameKind.credit, id, credit, pattern);
  }

  ping(): void {
    this.#stampedAtMs = this.#clock.monotonicMs();
    this.sendSignal(FrameKind.ping, stampOf(this.#stampedAtMs));
  }

  sendBody(kind: number, body: Uint8Array): number {
    const out = this.#target();
    const at = out.begin(body.length);
    out.block.set(body, at);
    return this.#sent(out, out.commit(kind, 0, at + body.length), undefined);
  }

  /** @throws TriptychError WIRE_FRAME_TOO_LARGE, or a msgpack error, in which case nothing was sent */
  sendValue(kind: number, id: number, value: unknown, pattern: string): number {
    const out = this.#target();
    return this.sendPayload(kind, id, this.#encode(value, out), pattern, out);
  }

  /** @throws TriptychError WIRE_FRAME_TOO_LARGE, in which case nothing was sent */
  sendPayload(kind: number, id: number, payload: EncodedPayload, pattern: string | undefined, out = this.#target()): number {
    const bodyBytes = 1 + payload.end - payload.start;
    this.#assertFits(bodyBytes, payload);
    const at = out.begin(bodyBytes);
    return this.#sent(out, out.commit(kind, id, this.#writePayload(out, at, payload)), pattern);
  }

  /** @throws TriptychError WIRE_FRAME_TOO_LARGE or REQUEST_INVALID, in which case nothing was sent */
  sendRequest(id: number, pattern: string, value: unknown, context: CallContext, nowMs: number, credit: number): number {
    // This comes first, because a payload that is encoded but not sent would make all later ones undecodable.
    const headBytes = requestHeadBytes(pattern, context);
    const out = this.#target();
    let payload: EncodedPayload;
    try {
      payload = this.#encode(value, out);
    } catch (cause) {
      // Any other error would count against the circuit of each peer that the request is tried on.
      throw new TriptychError('REQUEST_INVALID', `the request cannot be encoded: ${String(cause)}`, { pattern }, { cause });
    }
    const stampBytes = this.stampsRequests ? STAMP_BYTES : 0;
    const bodyBytes = stampBytes + headBytes + 1 + payload.end - payload.start;
    this.#assertFits(bodyBytes, payload);
    const at = out.begin(bodyBytes);
    if (this.stampsRequests) writeUint32(out.block, at, stampOf(nowMs));
    this.#stampedAtMs = nowMs;
    this.#isUrgent ||= this.ports.isRoutine?.(context) !== true;
    let payloadAt: number;
    try {
      payloadAt = writeRequestHead(out.block, at + stampBytes, pattern, context, context.deadlineMs - nowMs, credit);
    } catch (error) {
      this.#discard(payload);
      throw error;
    }
    return this.#sent(out, out.commit(FrameKind.request, id, this.#writePayload(out, payloadAt, payload)), pattern);
  }

  /** Converts an unsent NEXT frame to RESULT. Returns false if the frame has already been sent. */
  makeResult(offset: number): boolean {
    return this.#outbox.changeKind(offset, FrameKind.result);
  }

  /** @throws TriptychError WIRE_PROTOCOL */
  decodePayload(bytes: Buffer, start: number, end: number): unknown {
    return this.#payloads.decode(bytes, start, end);
  }

  // --- closing ---

  /** Sends everything queued, then closes. `lost` follows when the channel has closed. */
  end(): void {
    if (this.#closed) return;
    this.#flush();
    this.#channel?.end();
  }

  /** Sends the reason in a final frame (REFUSE or GOAWAY) and closes. `shown` is the form of the reason that the peer may see. */
  closeWithReason(kind: number, reason: TriptychError, shown = reason): void {
    if (this.#closed) return;
    try {
      this.sendPayload(kind, 0, encodeError(shown), undefined);
    } catch {
      // The reason exceeds the peer's frame size limit, so close without it.
    }
    this.#flush();
    this.close(reason, true);
  }

  // --- channel events ---

  opened(): void {
    if (!this.#closed) this.owner.opened();
  }

  received(bytes: Uint8Array): void {
    if (this.#closed) return;
    this.#lastReceivedMs = this.#clock.monotonicMs();
    this.#receivedBytes += bytes.length;
    try {
      this.#decoder.push(bytes);
    } catch (error) {
      if (!(error instanceof TriptychError)) throw error;
      this.closeWithReason(FrameKind.goaway, error);
    }
    if (this.#decoder.missingBytes > 0) this.wake();
  }

  closed(error?: Error): void {
    // If all of a host's addresses refuse the connection, Node's error has a code but no message.
    const why =
      error === undefined
        ? 'The peer closed the connection.'
        : `The connection failed: ${error.message || (error as NodeJS.ErrnoException).code}`;
    this.close(new TriptychError('WIRE_CONNECTION_LOST', why, { peer: this.peer }, { cause: error }));
  }

  refuse(reason: TriptychError): void {
    this.closeWithReason(FrameKind.refuse, reason, redacted(reason));
  }

  reject(reason: TriptychError): void {
    this.closeWithReason(FrameKind.goaway, reason);
  }

  outdated(): void {
    if (!this.#closed) this.owner.outdated();
  }

  close(reason: TriptychError, gently = false): void {
    this.#close(reason, gently ? 'end' : 'destroy');
  }

  #close(reason: TriptychError, how: 'end' | 'destroy' | 'reset'): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#cancelHeartbeat !== null) this.#clock.activity?.note();
    this.#cancelHeartbeat?.();
    this.#decoder.stop();
    this.#line?.close();
    if (how === 'end') this.#channel?.end();
    else if (how === 'reset' && this.#channel?.reset !== undefined) this.#channel.reset();
    else this.#channel?.destroy();
    this.owner.lost(reason);
  }

  #pinged(id: number): void {
    this.owner.pinged?.(id);
    // Skip the PONG if the peer is not reading, so that PONGs do not pile up here.
    if (this.unsentBytes > this.#limits.maxUnsentBytes) return;
    if (this.stampsRequests) this.#sendUint32(FrameKind.pong, id, stampOf(this.#clock.monotonicMs()));
    else this.sendSignal(FrameKind.pong, id);
  }

  /** A link that has done its work checks early, on the process's tick, and saves a wake-up. Any other waits the whole interval. */
  #scheduleHeartbeat(): void {
    const { heartbeatIntervalMs } = this.#limits;
    const tickMs = this.#clock.activity?.toTick(heartbeatIntervalMs) ?? heartbeatIntervalMs;
    const earlyMs = tickMs > heartbeatIntervalMs ? tickMs - TICK_MS : tickMs;
    const dueMs = this.#clock.monotonicMs() + heartbeatIntervalMs;
    this.#checkIn(earlyMs, () => {
      const leftMs = earlyMs === heartbeatIntervalMs ? 0 : dueMs - this.#clock.monotonicMs();
      if (leftMs <= 0 || (this.#isUnused && this.#receivedBytes > 0)) this.#heartbeat();
      else this.#checkIn(leftMs, () => this.#heartbeat());
    });
  }

  #checkIn(delayMs: number, check: () => void): void {
    this.#cancelHeartbeat = afterNoticing(this.#clock, delayMs, (stoodStillMs) => {
      this.#excuseSilence(stoodStillMs);
      check();
    });
  }

  get #isUnused(): boolean {
    return this.#decoder.missingBytes === 0 && this.owner.callsInFlight === 0;
  }

  #heartbeat(): void {
    const {
      heartbeatIntervalMs,
      keepaliveMs,
      silenceLimitMs,
      routineSilenceLimitMs = silenceLimitMs,
      frameLimitMs,
    } = this.#limits;
    const silentMs = this.#clock.monotonicMs() - this.#lastReceivedMs;
    const isUrgent = this.#isUrgent || (this.ports.isRoutine === undefined && this.owner.callsInFlight > 0);
    if (silentMs >= (isUrgent ? silenceLimitMs : routineSilenceLimitMs)) {
      const details = { peer: this.peer, silentMs: Math.round(silentMs) };
      return this.#close(new TriptychError('WIRE_CONNECTION_LOST', 'The peer stopped responding.', details), 'reset');
    }
    const hasKeepalive = keepaliveMs > heartbeatIntervalMs || this.#clock.activity?.isIdle === true;
    const needsStamp = this.stampsRequests && this.#clock.monotonicMs() - this.#stampedAtMs >= STAMP_AGE_MAX_MS;
    const mayGoIdle = hasKeepalive && this.#receivedBytes > 0 && this.#isUnused && !needsStamp;
    // Ping even while receiving, because the peer's PING may be queued behind its data. The exception is when the current frame's
    // length appears to be corrupt, which makes all input look like one endless frame. In that case, stay silent so that the peer
    // closes the connection.
    const sentNothing = this.#outbox.offset === this.#offsetAtHeartbeat;
    const isProgressing = this.#decoder.missingBytes <= (this.#receivedBytes * frameLimitMs) / heartbeatIntervalMs;
    if (isProgressing && !mayGoIdle && (sentNothing || needsStamp || silentMs >= heartbeatIntervalMs / 2)) this.ping();
    this.#offsetAtHeartbeat = this.#outbox.offset;
    this.#receivedBytes = 0;
    if (mayGoIdle) this.#goIdle();
    else this.#scheduleHeartbeat();
  }

  #goIdle(): void {
    this.#isUrgent = false;
    this.#idleSinceMs = this.#clock.monotonicMs();
    this.#cancelHeartbeat = pollTimers(this.#clock, IDLE_KEEPALIVE_MS).after(this.#limits.keepaliveMs, () => {
      this.#endIdling();
      this.#heartbeat();
    });
  }

  #endIdling(): void {
    this.#excuseSilence(this.#clock.monotonicMs() - this.#idleSinceMs!);
    this.#idleSinceMs = null;
  }

  #excuseSilence(forMs: number): void {
    this.#lastReceivedMs = Math.min(this.#clock.monotonicMs(), this.#lastReceivedMs + forMs);
  }

  // --- writing ---

  /**
   * Returns the outbox for the next frame. While faults are injected, each frame gets its own outbox so that the frame can be
   * delayed.
   */
  #target(): Outbox {
    return this.ports.faults?.active === true ? new Outbox(0) : this.#outbox;
  }

  #sendUint32(kind: number, id: number, value: number, pattern?: string): number {
    const out = this.#target();
    const at = out.begin(4);
    writeUint32(out.block, at, value);
    return this.#sent(out, out.commit(kind, id, at + 4), pattern);
  }

  #sent(out: Outbox, offset: number, pattern: string | undefined): number {
    if (out === this.#outbox) {
      this.#scheduleFlush();
      return offset;
    }
    out.take((frame) => this.#line?.pass(pattern, frame));
    return DIVERTED;
  }

  #append(frame: Uint8Array): void {
    this.#outbox.append(frame);
    this.#scheduleFlush();
  }

  #encode(value: unknown, out: Outbox): EncodedPayload {
    return out === this.#outbox ? this.#encoder.encode(value) : encodeSelfContained(value);
  }

  #writePayload(out: Outbox, at: number, payload: EncodedPayload): number {
    out.block[at] = payload.format;
    if (payload.start === 0 && payload.end === payload.bytes.length) out.block.set(payload.bytes, at + 1);
    else Buffer.prototype.copy.call(payload.bytes, out.block, at + 1, payload.start, payload.end);
    return at + 1 + payload.end - payload.start;
  }

  #assertFits(bodyBytes: number, payload: EncodedPayload): void {
    const frameBytes = FRAME_HEADER_BYTES + bodyBytes;
    if (frameBytes <= this.#maxFrameBytes) return;
    this.#discard(payload);
    const details = { frameBytes, maxFrameBytes: this.#maxFrameBytes };
    throw new TriptychError('WIRE_FRAME_TOO_LARGE', 'The message exceeds the maximum frame size.', details);
  }

  #discard(payload: EncodedPayload): void {
    if (payload === this.#encoder) this.#encoder.discard();
  }

  #scheduleFlush(): void {
    if (this.#flushDue) return;
    this.#flushDue = true;
    this.ports.defer(this.#flushWhenDue);
  }

  readonly #flushWhenDue = (): void => {
    this.#flushDue = false;
    if (!this.#closed) this.#flush();
  };

  #flush(): void {
    if (this.#channel !== null) this.#outbox.take(this.#send);
  }

  readonly #send = (bytes: Uint8Array): void => this.#channel!.send(bytes);
}
