/**
 * Holds calls until a row, a journal or the epoch changes on this node, like Consul's blocking queries. A request carries the state
 * that its caller last saw here, so no change is lost between two calls, and a held call costs only memory.
 *
 * The calls bypass the fair queue, so they have their own limits: in size, in number, and in how often a caller is served.
 */
import { Observable, type Subscriber } from 'rxjs';
import {
  type JournalRequest,
  type RowKey,
  TriptychError,
  WAIT_SPACING_MS,
  type WaitReply,
  type WaitRequest,
} from '@app/contracts';
import { type Cancel, type Clock, RateLimit } from '@app/time';
import { knob } from '../../core/knob.js';
import type { ChangeJournals } from './change-journals.js';
import { rowId } from './row-records.js';

/** A process makes one call at a time. The others allow for calls whose cancellation is still on its way. */
const CALLS_PER_CONNECTION_MAX = 4;
/** For the calls of all gateways and commands together. Each call, row and journal counts as one. */
const PLATFORM_LIMITS = { sizeMax: 200_000, sizePerSecond: Infinity };
/** For each application, however many connections it opens, so that it can neither lock out nor slow down another. */
const APPLICATION_LIMITS = { sizeMax: 25_000, sizePerSecond: 20_000 };
const BURST_MS = 1_250;
/** Requests are served between groups of this many returns. */
const RETURNS_AT_ONCE = 32;

export interface WaitingCaller {
  /** Identifies the caller's connection. */
  readonly connection: object;
  readonly application: string | null;
  mayWaitForRow(key: RowKey): boolean;
  mayWaitForJournal(request: JournalRequest): boolean;
}

/** Returns a caller with all rights. */
export const trustedCaller = (connection: object = {}): WaitingCaller => ({
  connection,
  application: null,
  mayWaitForRow: () => true,
  mayWaitForJournal: () => true,
});

export interface WaitingCallPorts {
  readonly clock: Clock;
  readonly epoch: () => number;
  /** Returns null if this node is not a replica of the row. */
  readonly digestOf: (key: RowKey) => Uint8Array | null;
  readonly journals: () => Pick<ChangeJournals, 'isAtEnd' | 'waitAtEnd'> | null;
  readonly contain: (error: unknown) => TriptychError;
}

/** What the calls of one application, or those of the platform, have taken. */
interface Share {
  room: number;
  readonly rate: RateLimit;
}

interface Connection {
  calls: number;
  /** Before this time, the node neither reads rows for the connection nor returns a call. */
  servedFromMs: number;
}

interface Call {
  readonly request: WaitRequest;
  readonly caller: WaitingCaller;
  readonly connection: Connection;
  readonly subscriber: Subscriber<WaitReply>;
  cancelTimer: Cancel;
}

export class WaitingCalls {
  readonly #calls = new Set<Call>();
  readonly #byRow = new Map<string, Set<Call>>();
  readonly #connections = new WeakMap<object, Connection>();
  readonly #shares = new Map<string | null, Share>();
  readonly #due = new Set<Call>();
  #cancelReturns: Cancel | null = null;
  #ended: TriptychError | null = null;

  constructor(private readonly ports: WaitingCallPorts) {}

  /** Emits once. Fails with WATCH_LIMIT, or with the error that was passed to `end`. */
  wait(request: WaitRequest, caller: WaitingCaller): Observable<WaitReply> {
    return new Observable((subscriber) => {
      if (this.#ended !== null) throw this.#ended;
      const connection = this.#connections.get(caller.connection) ?? { calls: 0, servedFromMs: -Infinity };
      const size = 1 + request.rows.length + request.journals.length;
      const [share, nowMs] = [this.#shareOf(caller), this.ports.clock.monotonicMs()];
      if (connection.calls >= CALLS_PER_CONNECTION_MAX || size > share.room || share.rate.waitMs(nowMs) > 0)
        throw new TriptychError('WATCH_LIMIT', 'too many waiting calls', { atNode: this.#calls.size });
      const call: Call = { request, caller, connection, subscriber, cancelTimer: () => {} };
      this.#connections.set(caller.connection, connection);
      this.#calls.add(call);
      share.room -= size;
      share.rate.spend(size, nowMs);
      connection.calls++;
      subscriber.add(() => {
        call.cancelTimer();
        this.#calls.delete(call);
        this.#due.delete(call);
        share.room += size;
        connection.calls--;
      });
      this.#inTurn(call, () => this.#begin(call));
    });
  }

  rowChanged(key: RowKey): void {
    if (this.#byRow.size === 0) return;
    for (const call of this.#byRow.get(rowId(key)) ?? []) this.#wake(call);
  }

  epochChanged(): void {
    for (const call of this.#calls) this.#wake(call);
  }

  /** Fails all current and future calls. */
  end(error: TriptychError): void {
    this.#ended = error;
    for (const { subscriber } of [...this.#calls]) subscriber.error(error);
  }

  stop(): void {
    this.#cancelReturns?.();
    for (const { cancelTimer } of this.#calls) cancelTimer();
  }

  #shareOf({ application }: WaitingCaller): Share {
    const { sizeMax, sizePerSecond } = application === null ? PLATFORM_LIMITS : APPLICATION_LIMITS;
    const share = this.#shares.get(application) ?? { room: sizeMax, rate: new RateLimit(sizePerSecond, BURST_MS) };
    this.#shares.set(application, share);
    return share;
  }

  #inTurn(call: Call, task: () => void): void {
    const { clock, contain } = this.ports;
    const earlyMs = call.connection.servedFromMs - clock.monotonicMs();
    call.cancelTimer();
    if (earlyMs > 0) call.cancelTimer = clock.after(Math.ceil(earlyMs), () => this.#inTurn(call, task));
    else
      try {
        task();
      } catch (error) {
        call.subscriber.error(contain(error));
      }
  }

  #begin(call: Call): void {
    const { request, caller, connection, subscriber } = call;
    const { clock, journals } = this.ports;
    const reply = this.#replyTo(call, 1);
    const isSame = reply.epoch === request.epoch && request.rows.every(({ digest }, at) => digest === reply.digests[at]);
    if (!isSame || reply.areQuiet.includes(false) || request.waitMs === 0) return this.#return(call, reply);
    // Otherwise, a caller could make the node read rows without limit by cancelling its calls.
    const nextMs = clock.monotonicMs() + WAIT_SPACING_MS;
    subscriber.add(() => void (connection.servedFromMs = Math.max(connection.servedFromMs, nextMs)));
    const wake = (): void => this.#wake(call);
    for (const row of request.rows) if (row.digest !== null) subscriber.add(this.#listen(rowId(row), call));
    for (const journal of request.journals) subscriber.add(journals()!.waitAtEnd(journal, caller.application, wake));
    call.cancelTimer = clock.after(request.waitMs, wake);
  }

  #listen(id: string, call: Call): Cancel {
    const calls = this.#byRow.get(id) ?? new Set();
    this.#byRow.set(id, calls.add(call));
    return () => {
      if (calls.delete(call) && calls.size === 0) this.#byRow.delete(id);
    };
  }

  /** The call returns later, because the node may be in the middle of a write. */
  #wake(call: Call): void {
    this.#due.add(call);
    this.#cancelReturns ??= this.ports.clock.after(0, () => this.#returnDue(0));
  }

  #returnDue(returned: number): void {
    const woken = returned + this.#due.size;
    const group = [...this.#due].slice(0, knob(RETURNS_AT_ONCE));
    for (const call of group)
      if (this.#due.delete(call)) this.#inTurn(call, () => this.#return(call, this.#replyTo(call, woken)));
    this.#cancelReturns = this.#due.size === 0 ? null : this.ports.clock.after(1, () => this.#returnDue(returned + group.length));
  }

  #return({ connection, subscriber }: Call, reply: WaitReply): void {
    connection.servedFromMs = this.ports.clock.monotonicMs() + WAIT_SPACING_MS;
    subscriber.next(reply);
    subscriber.complete();
  }

  #replyTo({ request, caller }: Call, woken: number): WaitReply {
    const { epoch, digestOf, journals } = this.ports;
    const digests = request.rows.map(({ table, row }) =>
      caller.mayWaitForRow({ table, row }) ? digestOf({ table, row }) : null,
    );
    return {
      epoch: epoch(),
      digests: digests.map((digest) => digest && Buffer.from(digest).toString('base64')),
      areQuiet: request.journals.map((journal) => caller.mayWaitForJournal(journal) && journals()?.isAtEnd(journal) === true),
      woken,
    };
  }
}
