/**
 * Evaluates `If-Match` and `If-None-Match` on writes. The current tag comes from an internal GET of the same URL, so it is the tag
 * that the client would see, for any route and any engine. The read and the write are separate steps, so a condition is not a lock.
 *
 * Source: RFC 9110, 13.1 and 13.2.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import { from } from 'rxjs';
import { TriptychError } from '@app/contracts';
import { hasHungUp } from '@app/http';
import { isTagListed, preconditionFailed } from './entity-tags.js';
import { isEventStream } from './refusal.js';

/** The headers of a write that must not apply to the read. */
const OF_THE_WRITE = /^(?:if-|content-|accept|transfer-encoding$|expect$|priority$)/;

export class Preconditions {
  /** Whether the GET route of each path pattern has the gateway's tags. */
  readonly #isTagged = new Map<string, boolean>();

  /** Call it when Fastify registers a route, before admission control is added, because the read needs its own permit. */
  guard(route: RouteOptions): void {
    const operation = route.config?.operation;
    const pattern = route.url.replaceAll(/:\w+/g, ':');
    if (route.method === 'GET') this.#isTagged.set(pattern, operation?.cache !== undefined);
    if (route.method === 'GET' || route.method === 'HEAD') return;
    route.preValidation = [
      ...[route.preValidation ?? []].flat(),
      (request, reply, done) => {
        // A custom route without the gateway's tags may evaluate the headers itself.
        if (!isConditional(request) || !(this.#isTagged.get(pattern) ?? operation?.destructive)) return done();
        from(evaluate(request, reply)).subscribe({
          // After a disconnect, an admission permit would never be released.
          next: (mayWrite) => mayWrite && !hasHungUp(request.raw.socket) && done(),
          error: done,
        });
      },
    ];
  }
}

/** A retry with a token is the same operation. Its first attempt has passed the condition, and may have made it false. */
function isConditional({ write, headers, body }: FastifyRequest): boolean {
  if (write === undefined || !(headers['if-match'] || headers['if-none-match'])) return false;
  return !(headers['retry-token'] || (body as { readonly retryToken?: unknown } | undefined)?.retryToken);
}

/**
 * Returns false if the read failed, after sending its error as the response.
 * @throws PRECONDITION_FAILED, REQUEST_INVALID
 */
async function evaluate(request: FastifyRequest, reply: FastifyReply): Promise<boolean> {
  const { server, url, headers } = request;
  if (isEventStream({ method: 'GET', url }))
    throw new TriptychError('REQUEST_INVALID', 'a write of the id "events" cannot be conditional, because its path has no ETag');
  const { statusCode, headers: current, rawPayload } = await server.inject({ url, headers: headersOfRead(request) });
  const exists = statusCode === 200;
  if (!exists && statusCode !== 404 && statusCode !== 405) {
    const { 'content-type': type, 'retry-after': retryAfter } = current;
    void reply.code(statusCode).headers({ 'content-type': type, ...(retryAfter && { 'retry-after': retryAfter }) });
    void reply.send(rawPayload);
    return false;
  }
  const matches = (tags: string): boolean => exists && isTagListed(tags, current.etag);
  const { 'if-match': required, 'if-none-match': excluded } = headers;
  if (required && !matches(required)) throw preconditionFailed('If-Match');
  if (required && required.trim() !== '*' && hasNextPage(rawPayload))
    throw new TriptychError('REQUEST_INVALID', 'If-Match cannot protect this list, because its ETag covers only its first page');
  if (excluded && matches(excluded)) throw preconditionFailed('If-None-Match');
  return true;
}

const hasNextPage = (body: Buffer): boolean =>
  body.includes('"nextCursor":"') && typeof Object(JSON.parse(body.toString())).nextCursor === 'string';

/** The default level of reads may be weaker than that of writes, so the read sets its level explicitly. */
function headersOfRead({ id, headers }: FastifyRequest): IncomingHttpHeaders {
  const shared = Object.fromEntries(Object.entries(headers).filter(([name]) => !OF_THE_WRITE.test(name)));
  return { ...shared, 'x-request-id': id, consistency: headers['consistency'] || 'quorum' };
}
