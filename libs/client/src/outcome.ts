/** What the caller of an ended call gets: its value, or what went wrong. */
import type { ClientErrorCode } from './client-error.js';
import type { Call } from './core/index.js';

export type Outcome =
  /** `value` is undefined for an answer without a body. */
  | { readonly code: null; readonly value: unknown }
  | {
      readonly code: ClientErrorCode;
      readonly message: string;
      readonly status?: number;
      readonly details?: Readonly<Record<string, unknown>>;
    };

/** @param request `GET /v1/films`   @param hint what to look at if no request gets through */
export function outcomeOf({ answer, failure }: Pick<Call, 'answer' | 'failure'>, request: string, hint: string): Outcome {
  const result = answer || (failure && failure.result);
  if (result === null || result.kind !== 'answer') {
    const reason = (result && result.reason) || 'they are silent';
    return { code: 'UNREACHABLE', message: `no gateway answered ${request}: ${reason}${hint}` };
  }
  const { status, body } = result;
  const value = parsed(body);
  if (answer !== null && (value !== null || status === 204)) return { code: null, value: value || undefined };
  if (value !== null && value.code)
    return { code: value.code, message: `${value.code}: ${value.detail}`, status, details: value };
  if (status >= 500)
    return { code: 'UNREACHABLE', message: `no gateway answered ${request}: a server in between says ${status}`, status };
  const advice = 'check the URLs, and whether the network wants a login';
  return { code: 'NOT_A_GATEWAY', message: `${request} was answered with ${status}, but not by a gateway: ${advice}`, status };
}

/** Null for what is no JSON. */
function parsed(body: string): any {
  try {
    return JSON.parse(body);
  } catch {
    return null;
  }
}
