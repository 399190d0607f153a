/**
 * Rejects a request that may succeed later. Most of the body is precomputed, because rejections are frequent under overload. An
 * EventSource receives the rejection as an event with status 200, because any other status stops it from reconnecting.
 */
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { acceptsEvents, EVENT_STREAM_HEADERS, PROBLEM_JSON, problemOf, PROBLEMS, unavailableStream } from '@app/http';
import type { TriptychError } from '@app/contracts';
import { routedPath } from './routed-path.js';

export interface Refusal {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly bodyFor: (traceId: string) => string;
}

export interface PreparedProblem {
  readonly status: number;
  readonly textFor: (traceId: string) => string;
}

/** Matches the event stream of favorites or of a declared list. Under bookmarks and ratings, `events` is a film id. */
const STREAM = /\/users\/[^/]*\/(?!bookmarks\/|ratings\/)[^/]+\/events\/?$/;
/** A cheap test that rules out most paths before they are decoded. Its cost matters, because every request is checked twice. */
const MAY_BE_STREAM = /events|%/;

/** Only GET and HEAD open a stream. With any other method, the `events` in `/favorites/events` is a film id. */
export const isEventStream = ({ method, url = '' }: Pick<IncomingMessage, 'method' | 'url'>): boolean =>
  (method === 'GET' || method === 'HEAD') && MAY_BE_STREAM.test(url) && STREAM.test(routedPath(url));

/** Serializes a problem once, leaving a gap for the trace id, which never needs escaping. */
export function preparedProblem(error: TriptychError): PreparedProblem {
  const mark = ' the trace id ';
  const { status } = PROBLEMS[error.code];
  const [before, after] = JSON.stringify(problemOf(error, status, mark)).split(mark);
  return { status, textFor: (traceId) => `${before}${traceId}${after}` };
}

/** @param seconds the delay before the client should retry */
export function refusalOf(request: IncomingMessage, { status, textFor }: PreparedProblem, seconds: number): Refusal {
  if (acceptsEvents(request.headers) && isEventStream(request)) {
    return {
      status: 200,
      headers: EVENT_STREAM_HEADERS,
      bodyFor: (traceId) => unavailableStream(textFor(traceId), 1_000 * seconds),
    };
  }
  return { status, headers: { 'retry-after': String(seconds), 'content-type': PROBLEM_JSON }, bodyFor: textFor };
}

/** Sends the rejection, unless a response has already been sent. */
export function sendRefusal({ id }: FastifyRequest, reply: FastifyReply, { status, headers, bodyFor }: Refusal): void {
  if (!reply.sent)
    void reply
      .code(status)
      .headers(headers)
      .send(Buffer.from(bodyFor(id)));
}
