/**
 * A trace id identifies a request in log lines, errors and responses. The client can choose it with a W3C `traceparent` header,
 * or with an `X-Request-Id` that is safe to log. Without a valid header, the id is random.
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
/** Random bytes are drawn in batches, because a draw per id would cost 4 us. */
const IDS_PER_DRAW = 128;

/** Returns 1 to 64 characters of A-Z a-z 0-9 . _ ~ - */
export type TraceIdOf = (headers: IncomingHttpHeaders) => string;

/** Returns the caller's trace and span, or null without a valid `traceparent`. */
export function traceParentOf({ traceparent, tracestate }: IncomingHttpHeaders): TraceParent | null {
  const match = typeof traceparent === 'string' ? TRACEPARENT.exec(traceparent) : null;
  if (match === null) return null;
  const isSampled = (parseInt(match[3]!, 16) & SAMPLED) !== 0;
  return { traceId: match[1]!, span: match[2]!, isSampled, ...(typeof tracestate === 'string' && { state: tracestate }) };
}

/** A generated id has 32 hexadecimal digits. All digits are random, because samplers use the last ones. */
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
