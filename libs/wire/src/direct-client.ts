/** Calls the handlers of a server in the same process. `WireServer.directClient` creates it. */
import type { CallContext, TriptychError } from '@app/contracts';
import { InFlightMap } from '@app/time';
import type { Unsubscribable } from 'rxjs';
import type { CallSink } from './client-session.js';
import { DirectCall, type DirectCaller } from './direct-call.js';
import type { LinkPorts } from './frame-link.js';
import type { Peer } from './handshake.js';
import { type CallInFlight, inFlight, onlyWaits } from './wire-calls.js';
import type { HandlerEntry, WireReport } from './wire-handler.js';

interface DirectServer {
  readonly isServing: boolean;
  handlerFor(pattern: string): HandlerEntry | undefined;
  report(report: WireReport): void;
  directCallEnded(): void;
}

export class DirectClient implements DirectCaller {
  readonly #calls = new InFlightMap<number, DirectCall>();
  #lastId = 0;

  constructor(
    readonly peer: Peer,
    readonly ports: LinkPorts,
    private readonly server: DirectServer,
  ) {}

  /** Whether the server is listening, and is not draining. */
  get isOpen(): boolean {
    return this.server.isServing;
  }

  get callsInFlight(): number {
    return this.#calls.values().filter(({ pattern }) => !onlyWaits(pattern)).length;
  }

  /**
   * Starts a call that has one response, and returns a handle that cancels it.
   * @returns null if the call was not started: the server is not open or lacks the pattern, the deadline has passed, or too many
   *   calls are in flight. Make the call over a connection instead, which also gives the usual error.
   */
  begin(pattern: string, payload: unknown, context: CallContext, sink: CallSink): Unsubscribable | null {
    const nowMs = this.ports.clock.monotonicMs();
    const isAccepted = this.isOpen && context.deadlineMs > nowMs && this.#calls.size < this.ports.limits.maxCallsInFlight;
    const entry = isAccepted ? this.server.handlerFor(pattern) : undefined;
    if (entry === undefined) return null;
    const call = new DirectCall(this, ++this.#lastId, entry, pattern, context, sink, nowMs);
    this.#calls.set(call.id, call);
    call.run(payload);
    return { unsubscribe: () => call.leave() };
  }

  // --- called by the server and by calls ---

  *inFlight(): IterableIterator<CallInFlight> {
    const nowMs = this.ports.clock.monotonicMs();
    for (const { pattern, context } of this.#calls.values()) yield inFlight(pattern, this.peer.name, context, nowMs);
  }

  failAll(error: TriptychError): void {
    for (const call of [...this.#calls.values()]) call.fail(error, 'cancelled');
  }

  report(report: WireReport): void {
    this.server.report(report);
  }

  settled(call: DirectCall): void {
    this.#calls.delete(call.id);
    this.server.directCallEnded();
  }
}
