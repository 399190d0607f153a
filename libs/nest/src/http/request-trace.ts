/** Records a request as a root span, or as a child span if the caller sent a W3C `traceparent`. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { type TraceIdOf, traceParentOf } from '@app/http';
import type { Tracing } from '@app/contracts';
import { exchangeOf } from '../request/exchange.js';

const TRACE_ID = /^(?!0{32})[0-9a-f]{32}$/;

/** If `X-Request-Id` is not a valid trace id, the request gets a new trace, and the header is recorded as an attribute. */
export function traceRequest(request: FastifyRequest, { raw }: FastifyReply, tracing: Tracing, traceIdOf: TraceIdOf): void {
  const parent = traceParentOf(request.headers) ?? { traceId: TRACE_ID.test(request.id) ? request.id : traceIdOf({}) };
  const span = tracing.begin(parent);
  if (span === null) return;
  exchangeOf(request).trace = { traceId: parent.traceId, span: span.id };
  raw.once('close', () => {
    const { method, path } = request.counted.route;
    // A stream normally ends because its client disconnects.
    const hasResponse = raw.writableFinished || request.counted.isStream;
    const attributes = {
      'http.request.method': request.method,
      'http.route': path,
      ...(hasResponse && { 'http.response.status_code': raw.statusCode }),
      ...(parent.traceId !== request.id && { 'triptych.request_id': request.id }),
    };
    span.end({
      name: path === '' ? request.method : `${method} ${path}`,
      isFailed: !hasResponse || raw.statusCode >= 500,
      attributes,
    });
  });
}
