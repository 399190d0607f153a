/**
 * Evaluates `If-Match` and `If-None-Match` on writes. The current tag comes from an internal GET of the same URL, so it is the tag
 * that the client would see, for any route and any engine. The write of a list's item then has the store check that the item is still
 * what that GET read (item-conditions.ts). On any other route, the read and the write are separate steps.
 *
 * Source: RFC 9110, 13.1 and 13.2.
 */
import type { IncomingHttpHeaders, RequestListener } from 'node:http';
import { TriptychError } from '@app/contracts';
import { conditionalLevels } from '@app/list-store';
import type { Exchange, PlatformRequest } from '../request/exchange.js';
import type { OperationOptions } from '../request/operation.js';
import { levelsOf } from './consistency-header.js';
import { normalizedPattern } from './controller-routes.js';
import { isTagListed, positionIn, preconditionFailed } from './entity-tags.js';
import { type InternalResponse, readInternally } from './internal-read.js';
import { ENTRY_READERS, ITEM_CONDITIONS, type ItemCondition } from './item-conditions.js';
import { isEventStream, type Refusal } from './refusal.js';

/** The headers of a write that must not apply to the read. */
const OF_THE_WRITE = /^(?:if-|content-|accept|transfer-encoding$|expect$|:|priority$)/;

/** An expected entry that no item is. */
const NO_ENTRY = {};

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
    if (Object(body).retryToken) return false;
    return this.#isTagged.get(normalizedPattern(pattern)) ?? operation?.destructive === true;
  }

  /**
   * Resolves with null if the write may run, or with the response of the read if that failed.
   * @throws PRECONDITION_FAILED, REQUEST_INVALID
   */
  async evaluate(exchange: Exchange): Promise<Refusal | null> {
    // The store ignores the condition of a retry. It asks for one only if the token is that of another write.
    const result = exchange.raw.headers['retry-token']
      ? { expected: NO_ENTRY, evaluateAgain: () => this.#evaluateAgain(exchange) }
      : await this.#read(exchange);
    if ('status' in result) return result;
    ITEM_CONDITIONS.set(exchange.raw, result);
    return null;
  }

  async #evaluateAgain(exchange: Exchange): Promise<ItemCondition> {
    const result = await this.#read(exchange);
    if (!('status' in result)) return result;
    throw new TriptychError('STORE_QUORUM_UNAVAILABLE', `the read for the condition has failed with status ${result.status}`);
  }

  async #read(exchange: Exchange): Promise<ItemCondition | Refusal> {
    const { raw, traceId } = exchange;
    if (isEventStream({ method: 'GET', url: raw.url }))
      throw new TriptychError(
        'REQUEST_INVALID',
        'a write of the id "events" cannot be conditional, because its path has no ETag',
      );
    let entry: object | null | undefined;
    const dispatch: RequestListener = (request, response) => {
      ENTRY_READERS.set(request, (found) => (entry = found));
      this.dispatch(request, response);
    };
    const current = await readInternally(dispatch, raw, headersOfRead(raw.headers, traceId));
    const { status, body } = current;
    const { 'content-type': type, 'retry-after': retryAfter } = current.headers;
    if (status !== 200 && status !== 404 && status !== 405)
      return { status, headers: { 'content-type': type, ...(retryAfter && { 'retry-after': retryAfter }) }, bodyFor: () => body };
    requireConditions(raw.headers, current);
    const [required, excluded] = [raw.headers['if-match']?.trim(), raw.headers['if-none-match']?.trim()];
    if (excluded === '*') return { expected: null };
    if (required === '*' && !excluded) return { expected: 'present' };
    const isOneTag = Boolean(required) && !/[*,]/.test(required!);
    const expectedPosition = positionIn(required);
    if (entry && expectedPosition) return { expected: { ...entry, expectedPosition } };
    return { expected: entry, evaluateAgain: isOneTag ? undefined : () => this.#evaluateAgain(exchange) };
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

/** The read needs at least a quorum, whatever the default level of reads is. */
function headersOfRead(headers: IncomingHttpHeaders, traceId: string | undefined): IncomingHttpHeaders {
  const shared = Object.fromEntries(Object.entries(headers).filter(([name]) => !OF_THE_WRITE.test(name)));
  const { level, fallback } = conditionalLevels(levelsOf(headers['consistency']));
  return {
    ...(headers[':authority'] && { host: String(headers[':authority']) }),
    ...shared,
    ...(traceId && { 'x-request-id': traceId }),
    consistency: (fallback ? `${level}, ${fallback}` : level).toLowerCase(),
  };
}
