/** The headers of a request to an HTTP service. */
import { createHash } from 'node:crypto';
import type { CallContext } from '@app/contracts';
import type { TransportEnvironment } from './transport.js';

export type HttpHeaders = Readonly<Record<string, string | undefined>>;

/** Returns the headers that pass on the remaining time and the trace. */
export function contextHeaders(
  { deadlineMs, traceId, span }: CallContext,
  { clock, random }: Pick<TransportEnvironment, 'clock' | 'random'>,
): HttpHeaders {
  // W3C Trace Context requires 32 hexadecimal digits. Hashing any other id keeps the calls of one request in one trace.
  const trace = /^(?!0+$)[0-9a-f]{32}$/.test(traceId) ? traceId : createHash('sha256').update(traceId).digest('hex').slice(0, 32);
  // Only a traced request has a span.
  const parent = span === undefined ? `${Buffer.from(random.bytes(8)).toString('hex')}-00` : `${span}-01`;
  return {
    traceparent: `00-${trace}-${parent}`,
    'x-request-id': traceId,
    ...(deadlineMs !== Infinity && { 'deadline-ms': String(Math.max(1, Math.floor(deadlineMs - clock.monotonicMs()))) }),
  };
}

const NAME = /^[\w!#$%&'*+.^`|~-]+$/;
const VALUE = /^[\t\x20-\x7e\x80-\xff]*$/;
/** These headers control the connection or the encoding of the body. */
const RESERVED = /^(connection|keep-alive|upgrade|expect|content-length|transfer-encoding|accept-encoding)$/i;

/**
 * Returns the custom headers with lowercase names, and omits those whose value is undefined.
 * @throws TypeError if a header cannot be sent. The message omits the value, which may be a credential.
 */
export function checkedHeaders(headers: HttpHeaders): HttpHeaders {
  if ('then' in headers) throw new TypeError('The `headers` function of overHttp must not be asynchronous.');
  const defined = Object.entries(headers).filter((header): header is [string, string] => header[1] !== undefined);
  for (const [name, value] of defined) {
    if (!NAME.test(name) || RESERVED.test(name)) throw new TypeError(`overHttp cannot send the header ${JSON.stringify(name)}.`);
    if (!VALUE.test(value)) throw new TypeError(`The value of the header ${name} contains a character that HTTP does not allow.`);
  }
  return Object.fromEntries(defined.map(([name, value]) => [name.toLowerCase(), value]));
}
