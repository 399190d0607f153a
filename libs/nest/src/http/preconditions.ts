/**
 * Evaluates `If-Match` and `If-None-Match` on writes. The current tag comes from an internal GET of the same URL, so it is the tag
 * that the client would see, for any route and any engine. The read and the write are separate steps, so a condition is not a lock.
 *
 * Source: RFC 9110, 13.1 and 13.2.
 */
import type { IncomingHttpHeaders, RequestListener } from 'node:http';
import { TriptychError } from '@app/contracts';
import type { Exchange, PlatformRequest } from '../request/exchange.js';
import type { OperationOptions } from '../request/operation.js';
import { normalizedPattern } from './controller-routes.js';
import { isTagListed, preconditionFailed } from './entity-tags.js';
import { type InternalResponse, readInternally } from './internal-read.js';
import { isEventStream, type Refusal } from './refusal.js';

/** The headers of a write that must not apply to the read. */
const OF_THE_WRITE = /^(?:if-|content-|accept|transfer-encoding$|expect$|:|priority$)/;

export class Preconditions {
  /** Whether the GET route of each path pattern has the gateway's tags. */
  readonly #isTagged = new Map<string, boolean>();

  /** @param dispatch passes a request to the platform's router */
  constructor(private readonly dispatch: RequestListener) {}

  addRead(pattern: string, operation: OperationOptions | undefined): void {
    this.#isTagged.set(normalizedPattern(pattern), operation?.cache !== undefined);
  }

  /** Whether a write has a condition to evaluate. A custom route without our tags may evaluate the headers itself. */
  applyTo({ raw: { headers }, operation }: Exchange, pattern: string, { body }: PlatformRequest): boolean {
    if (!(headers['if-match'] || headers['if-none-match'])) return false;
    // A retry with a token is the same operation. Its first attempt has passed the condition, and may have made it false.
    if (headers['retry-token'] || Object(body).retryToken) return false;
    return this.#isTagged.get(normalizedPattern(pattern)) ?? operation?.destructive === true;
  }

  /**
   * Resolves with null if the write may run, or with the response of the read if that failed.
   * @throws PRECONDITION_FAILED, REQUEST_INVALID
   */
  async evaluate({ raw, traceId }: Exchange): Promise<Refusal | null> {
    if (isEventStream({ method: 'GET', url: raw.url }))
      throw new TriptychError(
        'REQUEST_INVALID',
        'a write of the id "events" cannot be conditional, because its path has no ETag',
      );
    const current = await readInternally(this.dispatch, raw, headersOfRead(raw.headers, traceId));
    const { status, body } = current;
    const { 'content-type': type, 'retry-after': retryAfter } = current.headers;
    if (status !== 200 && status !== 404 && status !== 405)
      return { status, headers: { 'content-type': type, ...(retryAfter && { 'retry-after': retryAfter }) }, bodyFor: () => body };
    requireConditions(raw.headers, current);
    return null;
  }
}

function requireConditions(headers: IncomingHttpHeaders, current: InternalResponse): void {
  const matches = (tags: string): boolean => current.status === 200 && isTagListed(tags, current.headers.etag);
  const { 'if-match': required, 'if-none-match': excluded } = headers;
  if (required && !matches(required)) throw preconditionFailed('If-Match');
  if (required && required.trim() !== '*' && hasNextPage(current.body))
    throw new TriptychError('REQUEST_INVALID', 'If-Match cannot protect this list, because its ETag covers only its first page');
  if (excluded && matches(excluded)) throw preconditionFailed('If-None-Match');
}

function hasNextPage(text: string): boolean {
  if (!text.includes('"nextCursor":"')) return false;
  const body = Object(JSON.parse(text));
  // An interceptor may have put the page in an envelope. The value of an entry is not a page, whatever its fields are.
  return [body, ...Object.values({ ...body, value: null })].some((part) => typeof part?.nextCursor === 'string');
}

/** The default level of reads may be weaker than that of writes, so the read sets its level explicitly. */
function headersOfRead(headers: IncomingHttpHeaders, traceId: string | undefined): IncomingHttpHeaders {
  const shared = Object.fromEntries(Object.entries(headers).filter(([name]) => !OF_THE_WRITE.test(name)));
  return {
    ...(headers[':authority'] && { host: String(headers[':authority']) }),
    ...shared,
    ...(traceId && { 'x-request-id': traceId }),
    consistency: headers['consistency'] || 'quorum',
  };
}
