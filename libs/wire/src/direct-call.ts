/**
 * A call from the server's own process, which uses no connection. It has one response. To the handler and the caller it behaves
 * like a remote call: payloads are copied unless the sink opts out, and the outcome arrives after the handler's stack has unwound.
 */
import { type CallContext, type Span, TriptychError } from '@app/contracts';
import { type Observer, Subscription } from 'rxjs';
import type { CallSink } from './client-session.js';
import type { Demand } from './credit.js';
import type { Expiring } from './deadline-queue.js';
import { WIRE_VERSION } from './frame.js';
import type { LinkPorts } from './frame-link.js';
import type { Peer } from './handshake.js';
import { copyOfPayload } from './payload-codec.js';
import { deadlinePassed, endSpan } from './server-call.js';
import type { CallEnd } from './wire-calls.js';
import { publicError } from './wire-error.js';
import type { HandlerEntry, WireReport } from './wire-handler.js';

export interface DirectCaller {
  readonly peer: Peer;
  readonly ports: LinkPorts;
  report(report: WireReport): void;
  settled(call: DirectCall): void;
}

const ONE_VALUE: Demand = { credit: 1, whenCredit: () => {} };

export class DirectCall extends Subscription implements Observer<unknown>, Expiring {
  readonly deadlineMs: number;
  queued: Expiring['queued'];
  readonly #span: Span | null;
  #over = false;

  constructor(
    private readonly caller: DirectCaller,
    readonly id: number,
    private readonly entry: HandlerEntry,
    readonly pattern: string,
    readonly context: CallContext,
    private readonly sink: CallSink,
    private readonly beganMs: number,
  ) {
    super();
    this.deadlineMs = context.deadlineMs;
    this.#span = context.span === undefined ? null : (caller.ports.tracing?.begin(context) ?? null);
  }

  run(payload: unknown): void {
    const { ports, peer } = this.caller;
    // Only these fields cross a connection. The caller's context may hold much more, such as its HTTP request.
    const { deadlineMs, traceId, priority, principal } = this.context;
    const span = this.#span?.id ?? this.context.span;
    const context: CallContext = { deadlineMs, traceId, priority, principal, ...(span !== undefined && { span }) };
    ports.counts.begun++;
    try {
      // The call is its own Subscription, so it can stop a source that emits before `subscribe` returns.
      this.entry.handler(this.sink.sharesValues ? payload : copyOfPayload(payload), context, peer, ONE_VALUE).subscribe(this);
    } catch (error) {
      this.error(error);
    }
    if (!this.#over) ports.deadlines.add(this, this.beganMs);
  }

  /** Cancels the handler. The caller must ignore an outcome that is already on its way. */
  leave(): void {
    if (!this.#over) this.#settle('cancelled');
  }

  expire(): void {
    this.fail(deadlinePassed(this.pattern), 'expired');
  }

  fail(error: TriptychError, end: CallEnd = 'failed'): void {
    if (this.#over) return;
    this.entry.calls.failedWith(error);
    // The node may keep its error, or pass it to several callers.
    const copy = new TriptychError(error.code, error.message, { ...error.details }, { reasonCode: error.reasonCode });
    this.caller.ports.defer(() => this.sink.error(copy));
    this.#settle(end);
  }

  // --- Observer of the handler ---

  next(value: unknown): void {
    if (this.#over) return;
    let payload: unknown;
    try {
      payload = this.sink.sharesValues ? value : copyOfPayload(this.entry.encode(value, WIRE_VERSION));
    } catch (error) {
      return this.error(error);
    }
    this.caller.ports.defer(() => this.sink.next(payload));
  }

  error(error: unknown): void {
    if (this.#over) return;
    if (!(error instanceof TriptychError)) this.#report(error);
    this.fail(publicError(error));
  }

  complete(): void {
    if (this.#over) return;
    this.caller.ports.defer(() => this.sink.complete());
    this.#settle('answered');
  }

  #settle(end: CallEnd): void {
    this.#over = true;
    const { ports, peer } = this.caller;
    ports.counts[end]++;
    ports.deadlines.remove(this);
    this.entry.calls.ended(end, ports.clock.monotonicMs() - this.beganMs);
    endSpan(this.#span, this.pattern, end, peer);
    try {
      this.unsubscribe();
    } catch (error) {
      this.#report(error);
    }
    this.caller.settled(this);
  }

  #report(error: unknown): void {
    const { pattern, context, caller } = this;
    caller.report({ kind: 'handler-failed', error, pattern, traceId: context.traceId, peer: caller.peer });
  }
}
