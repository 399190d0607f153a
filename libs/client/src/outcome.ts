/** Converts a finished call to its value or its error. */
import type { ClientErrorCode } from './client-error.js';
import type { Call } from './core/index.js';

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
 */
export function outcomeOf({ answer, failure }: Pick<Call, 'answer' | 'failure'>, request: string, hint: string): Outcome {
  const result = answer || (failure && failure.result);
  if (result === null || result.kind !== 'answer') {
    const reason = (result && result.reason) || 'timed out';
    return { code: 'UNREACHABLE', message: `no gateway responded to ${request}: ${reason}${hint}` };
  }
  const { status, body } = result;
  const value = parsed(body);
  if (answer !== null && (value !== null || status === 204)) return { code: null, value: value || undefined };
  if (value !== null && value.code)
    return { code: value.code, message: `${value.code}: ${value.detail}`, status, details: value };
  if (status >= 500)
    return {
      code: 'UNREACHABLE',
      message: `no gateway responded to ${request}: an intermediate server returned ${status}`,
      status,
    };
  const advice = 'check the URLs, and whether the network requires a login';
  return {
    code: 'NOT_A_GATEWAY',
    message: `${request} returned ${status}, but the response is not from a gateway: ${advice}`,
    status,
  };
}

/** Returns null if the body is not valid JSON. */
function parsed(body: string): any {
  try {
    return JSON.parse(body);
  } catch {
    return null;
  }
}
