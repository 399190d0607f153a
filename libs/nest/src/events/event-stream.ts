/**
 * Sends server-sent events to one client over the raw response. Unread data is buffered up to `bufferBytes`. When the buffer is
 * full, the stream unsubscribes from its feed. Once the client catches up, the feed resumes after the last step that was sent.
 * Memory is therefore bounded, and no event is lost. A client that reads nothing for `stalledMs` is disconnected.
 *
 * Headers are sent with the first event or after `headDelayMs`, so that an early failure can still set the status (but see
 * unavailable-event.ts).
 *
 * The stream ends when its feed ends, when the client's token must be verified again, or when the gateway drains. Clients
 * reconnect automatically after a random delay. Nest's `@Sse` is not used because it ignores back-pressure. Source: the HTML
 * standard, 9.2, server-sent events.
 */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { type Observable, Subscription } from 'rxjs';
import { EVENT_STREAM_HEADERS } from '@app/http';
import { type Cancel, captureAsyncContext, type Clock, type Random } from '@app/time';
import type { Drain } from '../http/drain.js';

/**
 * A placeholder id that makes a reconnecting client receive the whole list. It must not be empty, because browsers would then
 * omit `Last-Event-ID`, and the gateway would fall back to an older id in the URL.
 */
const NOT_RESUMABLE = '0';

/**
 * A group of events that is delivered as a unit. Only the last event carries the id, so a client that received part of the group
 * must start over. Resuming from the previous id would be wrong: if the client received an add from this step and the film is
 * then removed, the resumed stream would report no change, and the film would stay on screen.
 */
export interface Step {
  /** An empty array still starts the stream. */
  readonly events: readonly { readonly event: string; readonly data: unknown }[];
  /** Null if the stream cannot be resumed from this step. If omitted, the previous id still applies. */
  readonly id?: string | null;
  /** Accompanies the id, in a field that `EventSource` ignores. See `versionOf`. */
  readonly version?: string;
  /** Ends the stream after this time, so that the client reconnects. Later steps cannot extend it. */
  readonly endsInMs?: number;
}

export interface EventStreamPolicy {
  /** Interval between keep-alive comments. Proxies close connections that are idle for a minute, or even less. */
  readonly heartbeatMs: number;
  readonly bufferBytes: number;
  /** How long a client with a full buffer may go without reading. */
  readonly stalledMs: number;
  readonly headDelayMs: number;
  /** Range of the delay before a client reconnects. */
  readonly retryMs: readonly [number, number];
}

export const EVENT_STREAM_POLICY: EventStreamPolicy = {
  heartbeatMs: 15_000,
  bufferBytes: 256 * 1024,
  stalledMs: 30_000,
  headDelayMs: 250,
  retryMs: [500, 1_500],
};

export interface EventStreamPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly drain: Pick<Drain, 'onBegin'>;
  /** The steps to send. Each subscription resumes after the last step sent. */
  readonly feed: () => Observable<Step>;
  /** Maximum lifetime of the stream. Unlimited by default. */
  readonly endsInMs?: number;
}

export class EventStream {
  #feed: Subscription | null = null;
  #cancelHeartbeat: Cancel = () => {};
  #cancelHead: Cancel = () => {};
  #cancelDrain: Cancel = () => {};
  #cancelEnd: Cancel | null = null;
  #cancelExpiry: Cancel = () => {};
  #isOver = false;
  /** Sends the headers and resolves `start`. Null after it has run. */
  #begin: (() => void) | null = null;
  #refuse: (error: unknown) => void = () => {};

  constructor(
    private readonly raw: ServerResponse,
    private readonly ports: EventStreamPorts,
    private readonly policy: EventStreamPolicy = EVENT_STREAM_POLICY,
  ) {}

  /**
   * Resolves when the headers have been sent or the client has disconnected. Rejects if the feed fails first.
   * @param takeOver returns additional headers. It is called when this stream takes over the response, just before the headers
   *   are sent.
   */
  start(takeOver: () => OutgoingHttpHeaders): Promise<void> {
    const { raw, ports, policy } = this;
    return new Promise((resolve, reject) => {
      this.#refuse = reject;
      this.#begin = () => {
        this.#begin = null;
        this.#cancelHead();
        raw.writeHead(200, { ...takeOver(), ...EVENT_STREAM_HEADERS });
        const [least, most] = policy.retryMs;
        this.#write(`retry: ${Math.round(least + ports.random.fraction() * (most - least))}\n\n`);
        resolve();
      };
      raw.once('close', () => {
        this.#stop();
        resolve();
      });
      const context = captureAsyncContext();
      raw.on('drain', () => context.runInAsyncScope(() => this.#drained()));
      raw.on('error', () => raw.destroy());
      this.#cancelHead = ports.clock.after(policy.headDelayMs, () => this.#begin?.());
      this.#scheduleHeartbeat();
      this.#cancelDrain = ports.drain.onBegin(() => this.#end());
      const { endsInMs = Infinity } = ports;
      if (endsInMs < Infinity) this.#cancelExpiry = ports.clock.after(Math.max(0, endsInMs), () => this.#end());
      if (!this.#isOver) this.#listen();
    });
  }

  #listen(): void {
    const { ports } = this;
    const feed = new Subscription();
    this.#feed = feed;
    feed.add(
      ports.feed().subscribe({
        next: (step) => {
          if (step.endsInMs !== undefined) this.#cancelEnd ??= ports.clock.after(step.endsInMs, () => this.#end());
          this.#write(textOf(step));
        },
        error: (error: unknown) => {
          if (this.#begin === null) return this.#end();
          this.#stop();
          this.#refuse(error);
        },
        complete: () => this.#end(),
      }),
    );
  }

  #write(text: string): void {
    const { raw, policy } = this;
    this.#begin?.();
    raw.write(text);
    if (raw.writableLength <= policy.bufferBytes || this.#feed === null) return;
    this.#feed.unsubscribe();
    this.#feed = null;
    // The socket timeout resets whenever the client reads, so a slow client is not disconnected even if a long list takes
    // minutes.
    raw.setTimeout(policy.stalledMs);
  }

  #drained(): void {
    this.raw.setTimeout(0);
    if (this.#feed === null && !this.#isOver) this.#listen();
  }

  #scheduleHeartbeat(): void {
    this.#cancelHeartbeat = this.ports.clock.after(this.policy.heartbeatMs, () => {
      if (this.#feed !== null) this.#write(':\n\n');
      this.#scheduleHeartbeat();
    });
  }

  #end(): void {
    if (this.#isOver) return;
    this.#begin?.();
    this.#stop();
    this.raw.end();
  }

  #stop(): void {
    this.#isOver = true;
    this.#feed?.unsubscribe();
    this.#feed = null;
    this.#cancelHeartbeat();
    this.#cancelHead();
    this.#cancelDrain();
    this.#cancelEnd?.();
    this.#cancelExpiry();
  }
}

/** JSON contains no line breaks, so the data of each event is one line. */
function textOf({ events, id, version }: Step): string {
  const last = events.length - 1;
  const idAt = (at: number): string => {
    if (id === undefined || (at > 0 && at < last)) return '';
    if (at < last || id === null) return `id: ${NOT_RESUMABLE}\n`;
    return version === undefined ? `id: ${id}\n` : `id: ${id}\nversion: ${version}\n`;
  };
  return events.map(({ event, data }, at) => `${idAt(at)}event: ${event}\ndata: ${JSON.stringify(data)}\n\n`).join('');
}
