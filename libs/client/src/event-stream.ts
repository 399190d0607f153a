/** One connection to an event stream. It closes after a period of silence, which is the only way to detect a dead connection. */
import type { Cancel, HttpRequest, HttpResult } from './core/index.js';
import { eventParser, type ParsedText, type StreamedEvent } from './core/event-parser.js';
import { isGateway } from './core/verdict.js';
import type { ClientPorts } from './ports.js';

/** The server sends the first line immediately, and then at least one line every 15 seconds. */
const FIRST_LINE_MS = 5_000;
const SILENT_MS = 25_000;

/** The error or response that ended a stream, or `unreadable` if the platform cannot stream response bodies. */
export type StreamEnd = HttpResult | 'unreadable';

export interface EventStreamHandlers {
  /** Called when the first line arrives. */
  opened(headers: Readonly<Record<string, string | undefined>>): void;
  /** Called last for every chunk that does not end the stream. */
  received(parsed: ParsedText): void;
  /** Called with the events that one chunk completed. */
  events(events: readonly StreamedEvent[]): void;
  /** Called once, unless cancelled. `retryMs` is the reconnection delay that the server requested, if any. */
  ended(end: StreamEnd, retryMs: number | null): void;
}

/** The stream resumes after `lastEventId`, with a state that is at least as recent as the session's `token`. */
export function streamRequest(path: string, token: string | null, lastEventId: string | null): HttpRequest {
  const headers: Record<string, string> = { accept: 'text/event-stream' };
  if (lastEventId) headers['last-event-id'] = lastEventId;
  if (token) headers['session-token'] = token;
  return { method: 'GET', path, headers };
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
    cancelSilence = clock.after(withinMs, () => end({ kind: 'lost', reason: 'timed out' }));
  };
  const close = http.open(gateway, request, {
    opened(headers) {
      head = headers;
    },
    text(piece) {
      if (isOver) return;
      expectText(SILENT_MS);
      const parsed = parse(piece);
      retryMs = parsed.retryMs || retryMs;
      const refusal = parsed.events.find(({ event }) => event === 'unavailable');
      if (head && !refusal && !isGateway(head)) return end({ kind: 'answer', status: 200, headers: head, body: '' });
      const events = parsed.events.filter((event) => event !== refusal);
      if (head && !refusal) {
        handlers.opened(head);
        head = null;
      }
      // `opened` may have cancelled the stream.
      if (events.length > 0 && !isOver) handlers.events(events);
      // The server reports a temporary error as an event with status 200, for the sake of EventSource.
      if (refusal) end({ kind: 'answer', status: 503, headers: {}, body: refusal.data });
      if (!isOver) handlers.received(parsed);
    },
    ended: (result) => end(result || { kind: 'lost', reason: 'the stream ended' }),
  });
  expectText(FIRST_LINE_MS);
  return stop;
}
