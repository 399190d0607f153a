/**
 * What all servers of event streams share. By the HTML standard an EventSource gives up for good on any status but 200, so temporary
 * failures reach it as a 200 with one event, `unavailable`, that holds the problem; `retry` says when to reconnect.
 */
import type { IncomingHttpHeaders } from 'node:http';

export const EVENT_STREAM = 'text/event-stream';

/**
 * Proxies must neither keep the events nor hold them back: one that compresses would wait for more data, for as long as the stream is
 * open.
 */
export const EVENT_STREAM_HEADERS = {
  'content-type': EVENT_STREAM,
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
} as const;

/** EventSource sends this header. Other clients get the normal status. */
export const acceptsEvents = ({ accept }: IncomingHttpHeaders): boolean => accept?.includes(EVENT_STREAM) ?? false;

/** The whole body of a stream that only reports a failure. @param problem JSON @param retryMs pause before reconnecting */
export const unavailableStream = (problem: string, retryMs: number): string =>
  `retry: ${retryMs}\n\nevent: unavailable\ndata: ${problem}\n\n`;
