/** One connection to a stream of events. It ends by itself when nothing has come for too long: a dead connection does not say so. */
import type { Cancel, HttpRequest, HttpResult } from './core/index.js';
import { eventParser, type StreamedEvent } from './core/event-parser.js';
import type { ClientPorts } from './ports.js';

/** The server sends the first line at once, and then something every 15 seconds. */
const FIRST_LINE_MS = 5_000;
const SILENT_MS = 25_000;

/** Why a stream has ended: what came instead of it, or `unreadable` if this platform cannot read an answer piece by piece. */
export type StreamEnd = HttpResult | 'unreadable';

export interface EventStreamHandlers {
  /** The first line is there. */
  opened(headers: Readonly<Record<string, string | undefined>>): void;
  /** Something has come. @param isPartial whether more of an event is on its way */
  received(isPartial: boolean): void;
  /** Those that came together. */
  events(events: readonly StreamedEvent[]): void;
  /** Called once, unless cancelled. @param retryMs the pause that the server asked for; null if it did not */
  ended(end: StreamEnd, retryMs: number | null): void;
}

export function openEventStream(
  ports: ClientPorts,
  gateway: number,
  request: HttpRequest,
  handlers: EventStreamHandlers,
): Cancel {
  const { http, clock } = ports;
  const parse = eventParser();
  let retryMs: number | null = null;
  let isOver = false;
  let head: Readonly<Record<string, string | undefined>> | null = null;
  let cancelSilence: Cancel = () => {};

  const stop = (): void => {
    isOver = true;
    cancelSilence();
    close();
  };
  const end = (why: StreamEnd): void => {
    if (isOver) return;
    stop();
    handlers.ended(why, retryMs);
  };
  const expectText = (withinMs: number): void => {
    cancelSilence();
    cancelSilence = clock.after(withinMs, () => end({ kind: 'lost', reason: `nothing came for ${withinMs} ms` }));
  };
  const close = http.open(gateway, request, {
    opened(headers) {
      head = headers;
    },
    text(piece) {
      if (isOver) return;
      expectText(SILENT_MS);
      const parsed = parse(piece);
      if (parsed.retryMs !== null) ({ retryMs } = parsed);
      handlers.received(parsed.isPartial);
      const isRefusal = ({ event }: StreamedEvent): boolean => event === 'unavailable';
      const [refusal] = parsed.events.filter(isRefusal);
      const events = parsed.events.filter((event) => !isRefusal(event));
      if (head !== null && refusal === undefined) {
        handlers.opened(head);
        head = null;
      }
      // `opened` may have cancelled it.
      if (events.length > 0 && !isOver) handlers.events(events);
      // It has status 200 because of EventSource.
      if (refusal !== undefined) end({ kind: 'answer', status: 503, headers: {}, body: refusal.data });
    },
    ended: (result) => end(result || { kind: 'lost', reason: 'the stream has ended' }),
  });
  expectText(FIRST_LINE_MS);
  return stop;
}
