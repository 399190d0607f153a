/** The server end of one call. It observes the handler's Observable and tracks the caller's credit. */
import { TriptychError, type CallContext, type Span } from '@app/contracts';
import { Subscription, type Observer } from 'rxjs';
import type { Demand } from './credit.js';
import type { Expiring } from './deadline-queue.js';
import { FrameKind } from './frame.js';
import { encodeSelfContained, type EncodedPayload } from './payload-codec.js';
import type { FrameLink, LinkPorts } from './frame-link.js';
import type { Peer } from './handshake.js';
import type { CallEnd, PatternCalls } from './wire-calls.js';
import { publicError, encodeError } from './wire-error.js';
import type { HandlerEntry, WireReport } from './wire-handler.js';

const QUEUED_VALUE_OVERHEAD_BYTES = 64;
const NOTHING_SENT = -1;

/** The default encoder. The value is sent as msgpack, or unchanged if it is already bytes. */
export const asPayload = (value: unknown): unknown => value;

/**
 * Reports an oversized response with a different error code than an oversized request. The handler has already run, so the caller
 * must not assume that nothing happened.
 */
const asAnswerError = (error: unknown): unknown =>
  error instanceof TriptychError && error.code === 'WIRE_FRAME_TOO_LARGE'
    ? new TriptychError('WIRE_ANSWER_TOO_LARGE', 'The response exceeds the maximum frame size.', error.details)
    : error;

export const deadlinePassed = (pattern: string): TriptychError =>
  new TriptychError('WIRE_DEADLINE', 'The deadline passed before the response was complete.', { pattern });

export function endSpan(span: Span | null, pattern: string, end: CallEnd, peer: Peer): void {
  span?.end({
    name: pattern,
    isFailed: end === 'failed' || end === 'expired',
    attributes: { 'triptych.outcome': end, 'network.peer.name': peer.name },
  });
}

export interface CallSession {
  readonly peer: Peer;
  readonly version: number;
  readonly link: FrameLink;
  readonly ports: LinkPorts;
  readonly owner: { report(report: WireReport): void };
  /** Called before sending a value. If the peer is not reading its responses, closes the connection and returns false. */
  ensurePeerReads(): boolean;
  settled(call: ServerCall): void;
}

export class ServerCall extends Subscription implements Observer<unknown>, Demand, Expiring {
  readonly deadlineMs: number;
  queued: Expiring['queued'];
  #over = false;
  #encode: HandlerEntry['encode'] = asPayload;
  #calls: PatternCalls | null = null;
  /** Offset of the last NEXT frame, which becomes RESULT if the call completes in the same tick. */
  #lastSent = NOTHING_SENT;
  /** Values emitted beyond the credit. */
  #queue: EncodedPayload[] | null = null;
  #queuedBytes = 0;
  /** The handler's outcome, deferred until the queued values have been sent. */
  #ending: 'complete' | TriptychError | null = null;
  #drawWhenCredit: (() => void) | null = null;

  constructor(
    private readonly session: CallSession,
    readonly id: number,
    readonly pattern: string,
    readonly context: CallContext,
    public credit: number,
    private readonly beganMs: number,
    private readonly span: Span | null,
  ) {
    super();
    this.deadlineMs = context.deadlineMs;
  }

  run({ handler, encode, calls }: HandlerEntry, payload: unknown): void {
    this.#encode = encode;
    this.#calls = calls;
    try {
      // The call is its own Subscription, so it can stop a source that emits before `subscribe` returns.
      handler(payload, this.context, this.session.peer, this).subscribe(this);
    } catch (error) {
      this.error(error);
    }
    if (!this.#over) this.session.ports.deadlines.add(this, this.session.ports.clock.monotonicMs());
  }

  /** Called when the caller cancels or the connection is lost. */
  leave(): void {
    if (!this.#over) this.#settle('cancelled');
  }

  expire(): void {
    if (!this.#over) this.#fail(deadlinePassed(this.pattern), 'expired');
  }

  // --- Observer of the handler ---

  next(value: unknown): void {
    if (this.#over || this.closed || !this.session.ensurePeerReads()) return;
    try {
      if (this.credit > 0) {
        this.credit--;
        this.#lastSent = this.session.link.sendValue(
          FrameKind.next,
          this.id,
          this.#encode(value, this.session.version),
          this.pattern,
        );
      } else {
        this.#enqueue(encodeSelfContained(this.#encode(value, this.session.version)));
      }
    } catch (error) {
      this.#fail(this.#shown(asAnswerError(error)));
    }
  }

  error(error: unknown): void {
    if (this.#over || this.closed) return;
    const shown = this.#shown(error);
    if (this.#queue === null) this.#fail(shown);
    else this.#endAfterQueue(shown);
  }

  complete(): void {
    if (this.#over || this.closed) return;
    if (this.#queue === null) this.#complete();
    else this.#endAfterQueue('complete');
  }

  whenCredit(task: () => void): void {
    this.#drawWhenCredit = task;
  }

  // --- flow control ---

  granted(count: number): void {
    this.credit += count;
    this.#sendQueued();
    if (this.#over || this.credit === 0 || this.#drawWhenCredit === null) return;
    const draw = this.#drawWhenCredit;
    this.#drawWhenCredit = null;
    try {
      draw();
    } catch (error) {
      this.error(error);
    }
  }

  #enqueue(payload: EncodedPayload): void {
    this.#queue ??= [];
    this.#queue.push(payload);
    this.#queuedBytes += payload.end + QUEUED_VALUE_OVERHEAD_BYTES;
    const { maxQueuedBytes } = this.session.ports.limits;
    if (this.#queuedBytes > maxQueuedBytes && this.#queue.length > 1) {
      const details = { pattern: this.pattern, maxQueuedBytes };
      throw new TriptychError('WIRE_OVERLOADED', 'The caller consumes the stream more slowly than it is produced.', details);
    }
  }

  #sendQueued(): void {
    const queue = this.#queue;
    if (queue === null) return;
    const count = Math.min(this.credit, queue.length);
    this.credit -= count;
    try {
      for (const payload of queue.splice(0, count)) {
        this.#queuedBytes -= payload.end + QUEUED_VALUE_OVERHEAD_BYTES;
        this.#lastSent = this.session.link.sendPayload(FrameKind.next, this.id, payload, this.pattern);
      }
    } catch (error) {
      return this.#fail(this.#shown(asAnswerError(error)));
    }
    if (queue.length > 0) return;
    this.#queue = null;
    if (this.#ending === 'complete') this.#complete();
    else if (this.#ending !== null) this.#fail(this.#ending);
  }

  // --- ending the call ---

  #endAfterQueue(ending: 'complete' | TriptychError): void {
    this.#ending = ending;
    this.unsubscribe();
  }

  #complete(): void {
    const { link } = this.session;
    if (this.#lastSent === NOTHING_SENT || !link.makeResult(this.#lastSent))
      link.sendSignal(FrameKind.complete, this.id, this.pattern);
    this.#settle('answered');
  }

  #fail(error: TriptychError, end: CallEnd = 'failed'): void {
    this.sendError(error);
    this.#calls?.failedWith(error);
    this.#settle(end);
  }

  #settle(end: CallEnd): void {
    this.#over = true;
    const { counts, clock } = this.session.ports;
    counts[end]++;
    this.#calls?.ended(end, clock.monotonicMs() - this.beganMs);
    endSpan(this.span, this.pattern, end, this.session.peer);
    this.#queue = null;
    this.#drawWhenCredit = null;
    this.session.settled(this);
    try {
      this.unsubscribe();
    } catch (error) {
      this.#report(error);
    }
  }

  sendError(error: TriptychError): void {
    const { link } = this.session;
    try {
      link.sendPayload(FrameKind.error, this.id, encodeError(error), this.pattern);
    } catch (cause) {
      // The error's details are too large or cannot be encoded.
      this.#report(cause);
      const bare = new TriptychError(
        error.code,
        'The details of this error could not be sent.',
        {},
        { reasonCode: error.reasonCode },
      );
      link.sendPayload(FrameKind.error, this.id, encodeError(bare), this.pattern);
    }
  }

  #shown(error: unknown): TriptychError {
    if (!(error instanceof TriptychError)) this.#report(error);
    return publicError(error);
  }

  #report(error: unknown): void {
    const { peer, owner } = this.session;
    owner.report({ kind: 'handler-failed', error, pattern: this.pattern, traceId: this.context.traceId, peer });
  }
}
