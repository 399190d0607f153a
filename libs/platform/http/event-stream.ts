/**
 * Shared parts of server-sent event streams. The HTML standard makes an EventSource give up permanently on any status except 200.
 * A temporary failure is therefore sent as a 200 with a single `unavailable` event that contains the problem, and a `retry` field
 * that says when to reconnect.
 */
import type { IncomingHttpHeaders } from 'node:http';

export const EVENT_STREAM = 'text/event-stream';

/**
 * Tells proxies not to cache, buffer or compress events. A compressing proxy would hold events back while it waits for more data.
 */
export const EVENT_STREAM_HEADERS = {
  'content-type': EVENT_STREAM,
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
} as const;

/** Returns whether the client is an EventSource. Other clients receive the normal error status. */
export const acceptsEvents = ({ accept }: IncomingHttpHeaders): boolean => accept?.includes(EVENT_STREAM) ?? false;

/**
 * Returns the body of a stream that only reports a failure.
 * @param problem the problem document, as JSON
 * @param retryMs the delay before the client reconnects
 */
export const unavailableStream = (problem: string, retryMs: number): string =>
  `retry: ${retryMs}\n\nevent: unavailable\ndata: ${problem}\n\n`;
