/**
 * Adds `ETag`, `Cache-Control` and conditional requests to the routes that ask for them. Other routes get no hook, and remain
 * `no-store`. A route always runs in full, and only then is its body compared with the client's. A 304 therefore obeys the same
 * access control, consistency level and session as a 200, and carries the same headers.
 *
 * Source: RFC 9110, 15.4.5 (304); RFC 9111, 3.5 (authenticated requests) and 4.1 (Vary).
 */
import type { IncomingMessage } from 'node:http';
import type { onSendHookHandler, preSerializationHookHandler, RouteOptions } from 'fastify';
import { type Exchange, exchangeOf } from '../request/exchange.js';
import type { RequestContext } from '../request/request-context.js';
import type { ReplyHeaders } from '../request/response-head.js';
import { addVary, isCompressible } from './compression.js';
import { entityTagOf, isTagListed, preconditionFailed } from './entity-tags.js';

/**
 * `private` is for data that only the caller's own cache may store, and must revalidate before each use. `shared` is for data that
 * is the same for all callers and may be five seconds old.
 */
export type CachePolicy = 'private' | 'shared';

const MAX_AGE_S = 5;
const PUBLIC = `public, max-age=${MAX_AGE_S}`;
const REVALIDATE = 'private, no-cache';

/**
 * A stored private response includes its session token. Varying by `Session-Token` keeps a cache from replaying that token into a
 * session that has a newer one. Many CDNs ignore `Vary`, so a public response has no token that could replace a device's own.
 */
const VARY = { private: 'Authorization', shared: 'Authorization, Session-Token, Consistency' };

/** Adds the hooks to a GET or HEAD route whose `@Operation` has `cache`. Call it when Fastify registers the route. */
export function allowCaching(route: RouteOptions): void {
  const policy = route.config?.operation?.cache;
  if (policy === undefined || (route.method !== 'GET' && route.method !== 'HEAD')) return;
  const tag: preSerializationHookHandler = (request, reply, body, done) => {
    if (reply.statusCode !== 200) return done(null, body);
    const text = reply.serialize(body) as string;
    const status = validate(policy, exchangeOf(request), body, text, reply);
    if (status === 412) return done(preconditionFailed('If-Match'));
    if (status === 304 && isCompressible(text)) addVary(reply, 'Accept-Encoding');
    void reply.code(status).serializer(() => (status === 304 ? '' : text));
    done(null, body);
  };
  route.preSerialization = [...[route.preSerialization ?? []].flat(), tag];
  route.onSend = [...[route.onSend ?? []].flat(), withoutContent];
}

/** Tags the body of a successful read, whose JSON is `text`, and returns the status that the request's conditions call for. */
export function validate(
  policy: CachePolicy,
  { raw, context }: Exchange,
  body: unknown,
  text: string,
  reply: ReplyHeaders,
): 200 | 304 | 412 {
  const tag = isDegraded(body, context) ? undefined : entityTagOf(text);
  const required = raw.headers['if-match'];
  if (required && !isTagListed(required, tag)) return 412;
  if (tag === undefined) return 200;
  const cacheControl = cacheControlOf(policy, raw);
  reply.header('etag', tag);
  reply.header('cache-control', cacheControl);
  if (cacheControl === PUBLIC && context !== undefined) context.scope.isPublic = true;
  addVary(reply, VARY[policy]);
  return isTagListed(raw.headers['if-none-match'], tag) ? 304 : 200;
}

function cacheControlOf(policy: CachePolicy, { headers }: IncomingMessage): string {
  // A client that names a consistency level expects a read from the store, not from a cache.
  if (policy === 'private' || headers['consistency']) return REVALIDATE;
  const isPersonal = headers.authorization || headers.cookie || headers['session-token'];
  return isPersonal ? `private, max-age=${MAX_AGE_S}` : PUBLIC;
}

/** A body reports missing or stale parts in `degraded`, as `true` or as a list of the parts. */
function isDegraded(body: unknown, context: RequestContext | undefined): boolean {
  const { degraded } = (body ?? {}) as { readonly degraded?: unknown };
  return context?.scope.isDegraded === true || degraded === true || (Array.isArray(degraded) && degraded.length > 0);
}

/** A cache copies the headers of a 304 to its stored response, so they must not describe an empty body. */
const withoutContent: onSendHookHandler = (_, reply, payload, done) => {
  if (reply.statusCode !== 304) return done(null, payload);
  void reply.removeHeader('content-type').removeHeader('content-length');
  done(null, null);
};
