/**
 * Sends server-sent events to one device over the raw response. Data that the device has not read is buffered up to `bufferBytes`. Beyond
 * that the feed is unsubscribed, and resumed from the last step sent once the device has caught up, so memory is bounded and nothing is
 * lost. A device that reads nothing for `stalledMs` is disconnected.
 *
 * Headers are sent with the first event or after `headDelayMs`, so an early failure gets its own status (but see unavailable-event.ts).
 *
 * The stream ends when its feed ends, the device's token has to be checked again or the gateway drains. Devices reconnect by themselves,
 * after a random pause. Nest's `@Sse` is not used because it ignores back-pressure. Source: the HTML standard, 9.2, server-sent events.
 */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { type Observable, Subscription } from 'rxjs';
import { EVENT_STREAM_HEADERS } from '@app/http';
import type { Cancel, Clock, Random } from '@app/time';
import type { Drain } from './drain.js';

/**
 * An id that no step has: a device that resumes from it gets the whole list. It is not empty, because browsers then send no header and an
 * older id in the URL would apply.
 */
const NOT_RESUMABLE = '0';

/**
 * Events that belong together. Only the last one has the id: a device that received only some of them must start again. The previous id
 * would not do, because a film added in this step and removed since would stay on the screen.
 */
export interface Step {
  /** May be empty: the stream still starts. */
  readonly events: readonly { readonly event: string; readonly data: unknown }[];
  /** Null: the stream cannot be resumed from this step. Absent: same id as before. */
  readonly id?: string | null;
  /** Ends the stream after this time, so that the device connects again. A later step does not put it off. */
  readonly endsInMs?: number;
}

export interface EventStreamPolicy {
  /** Interval of keep-alive comments, ms. Proxies close connections that are silent for a minute or less. */
  readonly heartbeatMs: number;
  readonly bufferBytes: number;
  /** How long a device with a full buffer may read nothing, ms. */
  readonly stalledMs: number;
  readonly headDelayMs: number;
  /** Range of the pause before a device reconnects, ms. */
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
  /** When the stream ends, whatever the feed does. Default: never. */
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
  /** Sends the headers and settles `start`; null once that is done. */
  #begin: (() => void) | null = null;
  #refuse: (error: unknown) => void = () => {};

  constructor(
    private readonly raw: ServerResponse,
    private readonly ports: EventStreamPorts,
    private readonly policy: EventStreamPolicy = EVENT_STREAM_POLICY,
  ) {}

  /**
   * Resolves when the headers are sent or the device has hung up. Rejects if the feed fails before that.
   * @param takeOver called just before the headers are sent, when this stream takes over the response; returns additional headers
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
      raw.on('drain', () => this.#drained());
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
    // The socket's timer restarts with every byte read: a long list may take minutes over a slow line.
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
function textOf({ events, id }: Step): string {
  const last = events.length - 1;
  const idAt = (at: number): string => {
    if (id === undefined || (at > 0 && at < last)) return '';
    return `id: ${at === last && id !== null ? id : NOT_RESUMABLE}\n`;
  };
  return events.map(({ event, data }, at) => `${idAt(at)}event: ${event}\ndata: ${JSON.stringify(data)}\n\n`).join('');
}
