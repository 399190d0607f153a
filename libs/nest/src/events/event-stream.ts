/**
 * Sends server-sent events to one client over the raw response, in pieces and only as fast as the client reads. A whole list is
 * still one event, so that every client applies it completely or not at all. Later steps wait behind it, up to `bufferBytes`.
 * Beyond that, the stream unsubscribes from its feed. Once the client catches up, the feed resumes after the last step, so no event
 * is lost. A client that reads nothing is disconnected after `stalledMs`. If other streams need its memory, a client must keep up
 * with `MIN_BYTES_PER_MS`.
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
import type { TextBudget } from '@app/list-store';
import { type Cancel, captureAsyncContext, type Clock, type Random } from '@app/time';
import type { Drain } from '../http/drain.js';
import { PIECE_BYTES, UnsentText } from './unsent-text.js';

/**
 * A placeholder id that makes a reconnecting client receive the whole list. It must not be empty, because browsers would then
 * omit `Last-Event-ID`, and the gateway would fall back to an older id in the URL.
 */
const NOT_RESUMABLE = '0';
/** Tells a client that the stream is not up to date yet. The next event or plain comment ends that state. */
const WAITING = ':waiting\n\n';
const HEARTBEAT = ':\n\n';

/** A client that reads at this rate is never evicted. */
const MIN_BYTES_PER_MS = 100;
/** Linux reports progress only when a third of its send buffer of up to 4 MiB is free, so a client may have this much to read. */
const UNREPORTED_MAX_BYTES = 1_500_000;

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
  /** Replaces the delay before the client reconnects. */
  readonly retryMs?: number;
}

export interface EventStreamPolicy {
  /** Interval between keep-alive comments. Proxies close connections that are idle for a minute, or even less. */
  readonly heartbeatMs: number;
  /** How much text may wait behind the step that the client is reading. */
  readonly bufferBytes: number;
  /** How long a client with a full buffer may go without reading. */
  readonly stalledMs: number;
  /** How far a client may fall behind the minimum rate while the memory budget is exhausted. */
  readonly evictedAfterMs: number;
  readonly headDelayMs: number;
  /** Range of the delay before a client reconnects. */
  readonly retryMs: readonly [number, number];
}

export const EVENT_STREAM_POLICY: EventStreamPolicy = {
  heartbeatMs: 15_000,
  bufferBytes: 256 * 1024,
  stalledMs: 30_000,
  evictedAfterMs: 5_000,
  headDelayMs: 250,
  retryMs: [500, 1_500],
};

export interface EventStreamPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly drain: Pick<Drain, 'onBegin'>;
  readonly memory: TextBudget;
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
  #cancelEviction: Cancel = () => {};
  readonly #unsent: UnsentText;
  /** The unsent text of the steps that arrived while the socket was full. */
  #backlogBytes = 0;
  /** Whether the socket is full. Otherwise, all text has been written. */
  #isBlocked = false;
  /** When a client at the minimum rate will have read enough for the socket to accept more. */
  #readByMs = 0;
  /** Whether the client has been told that the feed's first step is late. */
  #isWaiting = false;
  #isPaused = false;
  #isOver = false;
  /** Sends the headers and resolves `start`. Null after it has run. */
  #begin: (() => void) | null = null;
  #refuse: (error: unknown) => void = () => {};
  #release: () => void = () => {};

  constructor(
    private readonly raw: ServerResponse,
    private readonly ports: EventStreamPorts,
    private readonly policy: EventStreamPolicy = EVENT_STREAM_POLICY,
  ) {
    this.#unsent = new UnsentText(ports.memory);
  }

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
        raw.writeHead(200, { ...takeOver(), ...EVENT_STREAM_HEADERS });
        const [least, most] = policy.retryMs;
        const retryMs = Math.round(least + ports.random.fraction() * (most - least));
        this.#send([`retry: ${retryMs}\n\n${this.#isWaiting ? WAITING : ''}`]);
        resolve();
      };
      // A response that is queued behind another on its connection may never emit `close`.
      const { socket } = raw.req;
      this.#release = () => {
        socket.off('close', this.#release);
        this.#stop();
        this.#cancelEviction();
        this.#unsent.clear();
        resolve();
      };
      socket.once('close', this.#release);
      raw.once('close', this.#release);
      const context = captureAsyncContext();
      raw.on('drain', () => context.runInAsyncScope(() => this.#drained()));
      raw.on('error', () => raw.destroy());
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
    this.#isPaused = false;
    this.#cancelHead = ports.clock.after(this.policy.headDelayMs, () => {
      this.#isWaiting = true;
      if (this.#begin) this.#begin();
      else this.#send([WAITING]);
    });
    feed.add(
      ports.feed().subscribe({
        next: (step) => {
          if (step.endsInMs !== undefined) this.#cancelEnd ??= ports.clock.after(step.endsInMs, () => this.#end());
          const texts = this.#isWaiting && step.events.length === 0 ? [HEARTBEAT] : textsOf(step);
          this.#cancelHead();
          this.#isWaiting = false;
          this.#send(texts);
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

  #send(texts: readonly string[]): void {
    const { policy } = this;
    const unsent = this.#unsent;
    this.#begin?.();
    const earlierBytes = unsent.bytes;
    for (const text of texts) unsent.add(text);
    this.#backlogBytes = this.#isBlocked ? this.#backlogBytes + unsent.bytes - earlierBytes : 0;
    if (this.#backlogBytes > policy.bufferBytes) this.#leaveFeed();
    if (!this.#isBlocked) this.#flush();
  }

  #flush(): void {
    const { raw, policy } = this;
    const nowMs = this.ports.clock.monotonicMs();
    for (let piece = this.#unsent.take(); piece !== undefined; piece = this.#unsent.take()) {
      const unreadMs = Math.max(0, this.#readByMs - nowMs) + piece.length / MIN_BYTES_PER_MS;
      this.#readByMs = nowMs + Math.min(unreadMs, UNREPORTED_MAX_BYTES / MIN_BYTES_PER_MS);
      if (raw.write(piece)) continue;
      this.#isBlocked = true;
      // The socket timeout resets whenever the client reads, so a slow client is not disconnected even if a long list takes
      // minutes.
      raw.setTimeout(policy.stalledMs);
      return this.#awaitProgress(this.#readByMs - nowMs);
    }
    if (this.#isOver) raw.end();
    else if (this.#isPaused) this.#listen();
  }

  #awaitProgress(unreadMs = 0): void {
    const { clock, memory } = this.ports;
    this.#cancelEviction = clock.after(unreadMs + this.policy.evictedAfterMs, () => {
      if (!memory.isExhausted || this.#unsent.bytes === 0) return this.#awaitProgress();
      this.raw.destroy();
      this.#release();
    });
  }

  #drained(): void {
    if (!this.#isBlocked) return;
    this.#isBlocked = false;
    this.#cancelEviction();
    this.raw.setTimeout(0);
    this.#backlogBytes = Math.min(this.#backlogBytes, this.#unsent.bytes);
    this.#flush();
  }

  #scheduleHeartbeat(): void {
    this.#cancelHeartbeat = this.ports.clock.after(this.policy.heartbeatMs, () => {
      if (!this.#isBlocked) this.#send([this.#isWaiting ? WAITING : HEARTBEAT]);
      this.#scheduleHeartbeat();
    });
  }

  /** The response ends after the unsent text. */
  #end(): void {
    if (this.#isOver) return;
    this.#begin?.();
    this.#stop();
    if (!this.#isBlocked) this.#flush();
  }

  #leaveFeed(): void {
    this.#isPaused = true;
    this.#feed?.unsubscribe();
    this.#feed = null;
  }

  #stop(): void {
    this.#isOver = true;
    this.#leaveFeed();
    this.#cancelHeartbeat();
    this.#cancelHead();
    this.#cancelDrain();
    this.#cancelEnd?.();
    this.#cancelExpiry();
  }
}

/**
 * JSON contains no line breaks, so the data of each event is one line. Long data is a text of its own, because streams can share
 * it but not its id. That id follows the data, because some libraries adopt an id before its event is complete.
 */
function textsOf({ events, id, version, retryMs }: Step): string[] {
  const last = events.length - 1;
  const idAt = (at: number): string => {
    if (id === undefined || (at > 0 && at < last)) return '';
    if (at < last || id === null) return `id: ${NOT_RESUMABLE}\n`;
    return version === undefined ? `id: ${id}\n` : `id: ${id}\nversion: ${version}\n`;
  };
  const texts: string[] = [];
  let text = retryMs === undefined ? '' : `retry: ${retryMs}\n\n`;
  for (const [at, { event, data }] of events.entries()) {
    const json = String(JSON.stringify(data));
    if (json.length > PIECE_BYTES) {
      texts.push(`${text}event: ${event}\ndata: `, json);
      text = `\n${idAt(at)}\n`;
    } else text += `${idAt(at)}event: ${event}\ndata: ${json}\n\n`;
  }
  return [...texts, text];
}
