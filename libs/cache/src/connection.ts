/**
 * One pipelined connection to memcached. The commands of an event loop iteration are sent in one write, and replies arrive in the same
 * order. All commands have the same timeout, so one timer for the oldest command is enough.
 *
 * A command that times out keeps its place in the queue, so that its late reply is recognized. Each command carries a number (the opaque)
 * that its reply must repeat. Any mismatch closes the connection, so that a value never reaches the wrong caller.
 * Before memcached 1.6.18, a miss has no opaque. It has no value either, so it is accepted for any `mg`.
 */
import { type AsyncContext, type Cancel, captureAsyncContext, type Clock, outsideCallers } from '@app/time';
import type { ByteChannel, WireAddress, WireNetwork } from '@app/wire';
import { ProtocolError, type Reply, ReplyParser } from './reply-parser.js';

export type CacheNetwork = Pick<WireNetwork, 'connect' | 'defer'>;

export interface ConnectionPorts {
  readonly network: CacheNetwork;
  readonly clock: Clock;
  readonly timeoutMs: () => number;
}

/** Why a command failed, or a connection closed. */
export interface Failure {
  /** `no-reply`: the server let a command time out, or ended the connection. */
  readonly kind: 'no-reply' | 'cas-disabled' | 'other';
  readonly message: string;
}

export interface ConnectionEvents {
  opened(): void;
  /** Called for each command that has no usable reply, before its callback. */
  failed(failure: Failure): void;
  /** Called once, before the remaining commands fail. `wasIdle` is true if the server ended a connection that was not in use. */
  closed(failure: Failure, wasIdle: boolean): void;
}

/** Receives null if the command failed. A failed write may still take effect. */
export type OnReply = (reply: Reply | null) => void;

interface Command {
  readonly opaque: number;
  readonly isGet: boolean;
  readonly done: OnReply;
  readonly asyncContext: AsyncContext;
  readonly late: OnReply | undefined;
  /** Shared by the commands of one write. */
  readonly batch: { dueMs: number };
  next: Command | null;
}

const COMMANDS_MAX = 16_384;
const UNSENT_MAX_BYTES = 16 * 2 ** 20;
const OPAQUES = 100_000;
/** A connection is closed if all commands time out for this multiple of the timeout. */
const STALL_TIMEOUTS = 4;
/** The shortest `idle_timeout` of memcached. */
const IDLE_MIN_MS = 1_000;

const CAS_DISABLED: Failure = {
  kind: 'cas-disabled',
  message: 'the server has CAS disabled, so fetched values cannot be stored; start memcached without -C',
};
const QUEUE_FULL: Failure = { kind: 'other', message: 'too many commands are queued' };
const SERVER_ERROR: Failure = { kind: 'other', message: 'the server reported an error, such as a lack of memory' };

function socketFailure(error: Error | undefined): Failure {
  if (error === undefined) return { kind: 'no-reply', message: 'the server closed the connection' };
  return { kind: error.message.includes('ECONNRESET') ? 'no-reply' : 'other', message: error.message };
}

const isReplyTo = ({ opaque, isGet }: Command, reply: Reply): boolean =>
  reply.opaque === opaque || reply.status === 'error' || (isGet && reply.status === 'absent' && reply.opaque === -1);

export class Connection {
  isClosed = false;
  hasReplied = false;
  readonly #channel: ByteChannel;
  /** The queue of commands without a reply. Those before `#awaited` have timed out. */
  #first: Command | null = null;
  #awaited: Command | null = null;
  #last: Command | null = null;
  #count = 0;
  #opaque = 0;
  /** The next write consists of `#parts`, and then `#text`. */
  #batch: Command['batch'] | null = null;
  #parts: Uint8Array[] = [];
  #partsBytes = 0;
  #text = '';
  #cancelTimer: Cancel | null = null;
  #stalledSinceMs = Infinity;
  #usedAtMs: number;

  constructor(
    address: WireAddress,
    private readonly ports: ConnectionPorts,
    private readonly events: ConnectionEvents,
  ) {
    this.#usedAtMs = ports.clock.monotonicMs();
    const parser = new ReplyParser((reply) => this.#take(reply));
    this.#channel = ports.network.connect(address, {
      opened: () => events.opened(),
      closed: (error) => {
        const isUnused = this.#count === 0 && ports.clock.monotonicMs() - this.#usedAtMs >= IDLE_MIN_MS;
        this.close(socketFailure(error), error === undefined && isUnused);
      },
      received: (bytes) => {
        try {
          if (!this.isClosed) parser.push(Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes));
        } catch (error) {
          if (!(error instanceof ProtocolError)) throw error;
          this.close({ kind: 'other', message: error.message });
        }
      },
    });
  }

  /**
   * Sends a command. `done` is called exactly once, in the async context of this call. It is called synchronously if the
   * connection is closed or its queue is full.
   * @param line the command in ASCII, without an opaque or a line ending
   * @param late receives a reply that arrives after the timeout
   */
  send(line: string, done: OnReply, value?: Uint8Array, late?: OnReply): void {
    if (this.isClosed) return done(null);
    const isFull = value !== undefined && this.#partsBytes + this.#channel.unsentBytes > UNSENT_MAX_BYTES;
    const asyncContext = captureAsyncContext();
    if (isFull || this.#count >= COMMANDS_MAX) return this.#fail({ done, asyncContext }, QUEUE_FULL);
    if (this.#batch === null) {
      this.#batch = { dueMs: Infinity };
      outsideCallers.runInAsyncScope(() => this.ports.network.defer(this.#flush));
    }
    const opaque = (this.#opaque = (this.#opaque + 1) % OPAQUES);
    const command: Command = { opaque, isGet: line.startsWith('mg '), done, late, asyncContext, batch: this.#batch, next: null };
    if (this.#first === null) this.#first = command;
    else this.#last!.next = command;
    this.#last = command;
    this.#awaited ??= command;
    this.#count++;
    this.#text += `${line} O${opaque}\r\n`;
    if (value === undefined) return;
    this.#parts.push(Buffer.from(this.#text, 'latin1'), value);
    this.#partsBytes += value.length;
    this.#text = '\r\n';
  }

  /** Fails the remaining commands. Idempotent. */
  close(failure: Failure, wasIdle = false): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#cancelTimer?.();
    this.#channel.destroy();
    this.events.closed(failure, wasIdle);
    this.#failWhile(() => true, failure);
  }

  readonly #flush = (): void => {
    if (this.isClosed) return;
    const { clock, timeoutMs } = this.ports;
    const nowMs = (this.#usedAtMs = clock.monotonicMs());
    const text = Buffer.from(this.#text, 'latin1');
    this.#channel.send(this.#parts.length === 0 ? text : Buffer.concat([...this.#parts.splice(0), text]));
    this.#batch!.dueMs = nowMs + timeoutMs();
    this.#batch = null;
    this.#text = '';
    this.#partsBytes = 0;
    this.#watch(nowMs);
  };

  #take(reply: Reply): void {
    if (this.isClosed) return;
    const command = this.#first;
    if (command === null || !isReplyTo(command, reply)) throw new ProtocolError('a reply does not match its command');
    if (reply.cas === '0') return this.close(CAS_DISABLED);
    this.hasReplied = true;
    this.#first = command.next;
    this.#count--;
    if (command !== this.#awaited) return command.late?.(reply);
    this.#awaited = command.next;
    this.#stalledSinceMs = Infinity;
    if (reply.status === 'error') this.#fail(command, SERVER_ERROR);
    else command.asyncContext.runInAsyncScope(command.done, null, reply);
  }

  /** A reply does not cancel the timer. When the timer fires, it is set again for the oldest remaining command. */
  #watch(nowMs: number): void {
    const dueMs = this.#awaited?.batch.dueMs ?? Infinity;
    if (this.#cancelTimer !== null || dueMs === Infinity || this.isClosed) return;
    // Timers run before sockets are read. In a busy process, a timely reply may be unread, so defer the expiry.
    const { clock, network } = this.ports;
    this.#cancelTimer = clock.after(dueMs - nowMs, () => network.defer(() => this.#expire(dueMs)));
  }

  #expire(dueMs: number): void {
    const { clock, timeoutMs } = this.ports;
    const isDue = ({ batch }: Command): boolean => batch.dueMs <= dueMs;
    this.#cancelTimer = null;
    if (this.#awaited !== null && isDue(this.#awaited)) {
      const failure: Failure = { kind: 'no-reply', message: `no reply within ${timeoutMs()} ms` };
      this.#stalledSinceMs = Math.min(this.#stalledSinceMs, dueMs);
      if (dueMs - this.#stalledSinceMs >= STALL_TIMEOUTS * timeoutMs()) return this.close(failure);
      this.#failWhile(isDue, failure);
    }
    this.#watch(clock.monotonicMs());
  }

  #failWhile(isAffected: (command: Command) => boolean, failure: Failure): void {
    for (let command = this.#awaited; command !== null && isAffected(command); command = this.#awaited) {
      this.#awaited = command.next;
      this.#fail(command, failure);
    }
  }

  #fail({ done, asyncContext }: Pick<Command, 'done' | 'asyncContext'>, failure: Failure): void {
    this.events.failed(failure);
    asyncContext.runInAsyncScope(done, null, null);
  }
}
