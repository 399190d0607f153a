/** Converts a finished call to its value or its error. */
import type { FavoriteResult } from './api-types.js';
import type { ClientErrorCode } from './client-error.js';
import { idOf, type Listed, type WithId } from './core/followed-list.js';
import { type Call, type HttpRequest, payloadOf } from './core/index.js';

export type Outcome =
  /** `value` is undefined for a response without a body. */
  | { readonly code: null; readonly value: unknown }
  | {
      readonly code: ClientErrorCode;
      readonly message: string;
      readonly status?: number;
      readonly details?: Readonly<Record<string, unknown>>;
    };

interface SentRequest extends Pick<HttpRequest, 'method' | 'path' | 'redirect'> {
  readonly body?: unknown;
  readonly isBatch?: boolean;
}

/** Whether a response is the result of this request. Another route of the same application can respond with any success. */
function isResultOf({ method, path, body, isBatch }: SentRequest, status: number, payload: unknown): boolean {
  const { results = [], removed, erasedAt } = Object(payload);
  const { add = [], remove = [], clear } = Object(body);
  if (method === 'DELETE') return status === 204;
  if (!payload || method === 'GET') return !!payload;
  if (method !== 'POST') return path.endsWith(`/${idOf(payload as Listed)}`);
  if (!isBatch) return !!erasedAt;
  const ids = Array.from(results, idOf);
  return clear ? removed >= 0 : [...add, ...remove].every((item) => ids.includes(item.itemId || item));
}

/** @param hint appended to the message if no gateway responded */
export function outcomeOf({ answer, failure }: Pick<Call, 'answer' | 'failure'>, sent: SentRequest, hint: string): Outcome {
  const request = `${sent.method} ${sent.path}`;
  const result = answer || (failure && failure.result);
  if (!result || result.kind !== 'answer') {
    const reason = (result && result.reason) || 'timed out';
    return { code: 'UNREACHABLE', message: `no gateway responded to ${request}: ${reason}${hint}` };
  }
  const { status, headers, body } = result;
  const value = parsed(body);
  if (answer) {
    // Only `client.request` sets `redirect`.
    if (!sent.redirect) {
      const payload = payloadOf(value);
      if (isResultOf(sent, status, payload)) return { code: null, value: payload };
      const message = `another route, an interceptor or a proxy changed the response to ${request}`;
      return { code: 'NOT_A_GATEWAY', message, status };
    }
    // A custom route may respond with text.
    if (/^text\//.test(headers['content-type']!)) return { code: null, value: body };
    if (value !== undefined || body === '') return { code: null, value };
  }
  const code = !answer && (failure!.verdict.code as ClientErrorCode | null);
  // Nest's default error body has a `message`, which is an array after a failed validation.
  if (code)
    return problemOf({ detail: [].concat(Object(value).message || status).join('; '), ...(value as object), code }, status);
  const message = `no gateway responded to ${request}: another server returned ${status}`;
  if (status >= 500) return { code: 'UNREACHABLE', message, status };
  return { code: 'NOT_A_GATEWAY', message: `${message}; check the URLs, and whether the network requires a login`, status };
}

/** Returns the outcome of one add or removal, given the response to its batch. */
export function outcomeOfItem(batch: unknown, item: string): Outcome {
  const result = (batch as BatchResponse).results.find((each) => idOf(each) === item)!;
  return result.error ? problemOf(result.error as Parameters<typeof problemOf>[0], 409) : { code: null, value: entryIn(result) };
}

/** The result of a batch for one item of any list. */
export interface BatchResult extends WithId, Partial<Pick<FavoriteResult, 'result' | 'error'>> {
  readonly favorite?: Listed;
  readonly entry?: Listed;
}

export interface BatchResponse {
  readonly results: readonly BatchResult[];
}

/** Returns the entry in one result of a batch. */
export const entryIn = (result: BatchResult): Listed | undefined => result.favorite || result.entry;

const problemOf = (details: { readonly code: ClientErrorCode; readonly detail: string }, status: number): Outcome => ({
  code: details.code,
  message: `${details.code}: ${details.detail}`,
  status,
  details,
});

/** Returns a deep copy for the application, which may change it in place. */
export const cloneOf = <Value>(value: Value): Value => value && JSON.parse(JSON.stringify(value));

/** Returns undefined if the body is not valid JSON. */
export function parsed(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return undefined;
  }
}
