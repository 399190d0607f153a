/**
 * Identifies a request in every log line, error and response that it causes. A caller can choose the id, with a W3C `traceparent` or an
 * `X-Request-Id` that is safe to log. Otherwise, or if the header is invalid, the request gets a random one.
 *
 * Source: W3C Trace Context, 3.2.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { TraceParent } from '@app/contracts';
import type { Random } from '@app/time';

/** Version 00 has exactly these fields; later ones may have more. */
const TRACEPARENT = /^(?!ff|00-.{53})[0-9a-f]{2}-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(?:-|$)/;
const SAMPLED = 1;
const REQUEST_ID = /^[A-Za-z0-9._~-]{1,64}$/;
const ID_BYTES = 16;
/** Drawing the bytes of each id separately would cost 4 us. */
const IDS_PER_DRAW = 128;

/** 1 to 64 characters of A-Z a-z 0-9 . _ ~ - */
export type TraceIdOf = (headers: IncomingHttpHeaders) => string;

/** The caller's trace and span; null without a valid `traceparent`. */
export function traceParentOf({ traceparent, tracestate }: IncomingHttpHeaders): TraceParent | null {
  const match = typeof traceparent === 'string' ? TRACEPARENT.exec(traceparent) : null;
  if (match === null) return null;
  const isSampled = (parseInt(match[3]!, 16) & SAMPLED) !== 0;
  return { traceId: match[1]!, span: match[2]!, isSampled, ...(typeof tracestate === 'string' && { state: tracestate }) };
}

/** New ids are 32 hexadecimal digits. All of them are random, because samplers decide by the last ones. */
export function traceIds(random: Random): TraceIdOf {
  let drawn = Buffer.alloc(0);
  let used = 0;
  return (headers) => {
    const parent = traceParentOf(headers);
    if (parent !== null) return parent.traceId;
    const requestId = headers['x-request-id'];
    if (typeof requestId === 'string' && REQUEST_ID.test(requestId)) return requestId;
    if (used === drawn.length) [drawn, used] = [Buffer.from(random.bytes(IDS_PER_DRAW * ID_BYTES)), 0];
    return drawn.toString('hex', used, (used += ID_BYTES));
  };
}
