/**
 * Protects routes that delete data in bulk, such as clearing a list or erasing a user, from accidental requests. The router is
 * lenient: it ignores a trailing slash and decodes escapes. A URL that was built from an empty id could therefore match an
 * unintended route. These routes accept only the exact spelling of their path.
 *
 * They also reject cross-origin requests that a browser sends without a preflight. Without access control, any web page could
 * otherwise submit a form to a gateway that the visitor can reach.
 *
 * Source: RFC 3986, 6.2 (normalization); the Fetch standard, 3.2 (CORS protocol).
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { ID_PATTERN, TriptychError } from '@app/contracts';
import type { ReplyHeaders } from '../request/response-head.js';

/** Splits a request target into its path and the rest. The scheme and authority of an absolute target are optional. */
const TARGET = /^(?:https?:\/\/[^/\\?#]+)?([^?#]*)(.*)$/is;
/** Every route ignores the cache-busting parameter `_`. */
const HARMLESS_QUERY = /^(?:\?(?:_=[\w.-]*)?)?$/;
const METHOD_OVERRIDES = ['x-http-method-override', 'x-http-method', 'x-method-override'];

/** Returns the reason to reject a request to a `destructive` route, if any. `reply` has the CORS headers of an allowed origin. */
export const accidentOf = (
  pattern: string,
  { url, method, headers }: IncomingMessage,
  reply: ReplyHeaders,
): TriptychError | undefined =>
  targetError(pattern, url!) ??
  overrideError(method!, headers) ??
  originError(headers, reply.getHeader('access-control-allow-origin'));

/**
 * @param pattern a route, such as `/v1/users/:userId/erase`
 * @param target the target from the request line
 */
function targetError(pattern: string, target: string): TriptychError | undefined {
  const [, path = '', rest = ''] = TARGET.exec(target)!;
  const [expected, segments] = [pattern.split('/'), path.split('/')];
  // Of the characters in an id, URL libraries escape only the tilde.
  const isExact = (part: string, at: number): boolean =>
    part.startsWith(':') ? ID_PATTERN.test(segments[at]!.replaceAll(/%7e/gi, '~')) : part === segments[at];
  if (segments.length === expected.length && expected.every(isExact) && HARMLESS_QUERY.test(rest)) return undefined;
  return new TriptychError(
    'REQUEST_INVALID',
    `this route can delete data, so its URL must be exactly ${pattern.replaceAll(/:(\w+)/g, '{$1}')}, without a trailing slash, ` +
      'escapes or a query; an id is 1 to 128 characters of A-Z a-z 0-9 . _ ~ -, and not "." or ".."',
  );
}

/** The gateway never honors these headers. A client that sends one intends a different method, so its request must not run. */
function overrideError(method: string, headers: IncomingHttpHeaders): TriptychError | undefined {
  const name = METHOD_OVERRIDES.find((header) => headers[header] && String(headers[header]).toUpperCase() !== method);
  return name === undefined ? undefined : new TriptychError('REQUEST_INVALID', `the ${name} header is not supported`);
}

function originError(headers: IncomingHttpHeaders, allowed: unknown): TriptychError | undefined {
  const { origin, host, authorization = '', 'content-type': type = '', 'sec-fetch-site': site } = headers;
  // A browser sends either header to another origin only after a successful preflight.
  if (/^bearer /i.test(authorization) || /^application\/json\s*(?:;[^,]*)?$/i.test(type)) return undefined;
  if (origin !== undefined && (allowed === origin || allowed === '*')) return undefined;
  // Browsers send Sec-Fetch-Site only to HTTPS and loopback addresses. Other clients send neither header.
  const isOwn = site === undefined ? origin === undefined || origin.replace(/^https?:\/\//, '') === host : site === 'same-origin';
  return isOwn ? undefined : new TriptychError('ACCESS_DENIED', 'the origin of this page is not listed in TRIPTYCH_CORS');
}
