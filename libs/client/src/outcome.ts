/** Converts a finished call to its value or its error. */
import type { FavoriteResult } from './api-types.js';
import type { ClientErrorCode } from './client-error.js';
import { idOf, type Listed, type WithId } from './core/followed-list.js';
import { type Call, payloadOf } from './core/index.js';

export type Outcome =
  /** `value` is undefined for a response without a body. */
  | { readonly code: null; readonly value: unknown }
  | {
      readonly code: ClientErrorCode;
      readonly message: string;
      readonly status?: number;
      readonly details?: Readonly<Record<string, unknown>>;
    };

/**
 * @param request for example `GET /v1/films`
 * @param hint appended to the message if no gateway responded
 * @param isBuiltIn whether the route is one whose response the client knows
 */
export function outcomeOf(
  { answer, failure }: Pick<Call, 'answer' | 'failure'>,
  request: string,
  hint: string,
  isBuiltIn: boolean,
): Outcome {
  const result = answer || (failure && failure.result);
  if (!result || result.kind !== 'answer') {
    const reason = (result && result.reason) || 'timed out';
    return { code: 'UNREACHABLE', message: `no gateway responded to ${request}: ${reason}${hint}` };
  }
  const { status, headers, body } = result;
  const value = parsed(body);
  if (answer) {
    if (isBuiltIn && value) {
      const payload = payloadOf(value);
      if (payload) return { code: null, value: payload };
      // Every built-in route sends this header. The stub of a test may respond with any body.
      if (headers['trace-id'])
        return { code: 'NOT_A_GATEWAY', message: `an interceptor or a proxy changed the response to ${request}`, status };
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
  const result = Object((Object(batch).results || []).find((each: Listed) => idOf(each) === item));
  return result.error ? problemOf(result.error, 409) : { code: null, value: entryIn(result) };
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
