/** The client's only error class. `code` gives the cause, and `advice` tells the caller what to do. */
import type { ErrorCode } from './api-types.js';

/** The cause of a `ClientError`: an error code of the API, or a failure that the client detected itself. */
export type ClientErrorCode =
  /** An error code of the API. */
  | ErrorCode
  /** No gateway responded before the deadline. */
  | 'UNREACHABLE'
  /** The response is not the call's result, for example because of a wrong URL, a captive portal or an interceptor that renames fields. */
  | 'NOT_A_GATEWAY'
  /** The call was aborted by its signal or by `close()`. The error's name is `AbortError`. */
  | 'ABORTED'
  /** The offline queue has reached its limit. */
  | 'QUEUE_FULL'
  /** The offline queue's storage is full, unavailable or damaged. */
  | 'STORAGE_FAILED';

/**
 * What the caller should do about a `ClientError`.
 * - `correct`: the call is invalid or not allowed, and would fail again.
 * - `sign-in`: get a new token.
 * - `reload`: the list has changed; read it, then try again.
 * - `retry`: the call is valid; try again later.
 */
export type Advice = 'correct' | 'sign-in' | 'reload' | 'retry';

export interface ClientErrorFacts {
  readonly applied?: 'no' | 'unknown';
  /** HTTP status of the last response. */
  readonly status?: number | null;
  /** The gateway's problem details, with fields such as `needed` and `alive`. */
  readonly details?: Readonly<Record<string, unknown>>;
  readonly resume?: (() => Promise<unknown>) | null;
}

export class ClientError extends Error {
  readonly code: ClientErrorCode;
  /** `no`: the write definitely did not take effect. `unknown`: it may have, or still may. Always `no` for reads. */
  readonly applied: 'no' | 'unknown';
  readonly advice: Advice;
  readonly status: number | null;
  readonly details: Readonly<Record<string, unknown>>;
  /**
   * Retries a write with an unknown outcome as the same operation, so that it cannot undo later changes by other devices.
   * Resolves like the original call. Null if there is nothing to resume.
   */
  readonly resume: (() => Promise<unknown>) | null;

  constructor(code: ClientErrorCode, message: string, facts: ClientErrorFacts = {}) {
    const { applied = 'no', status = null, details = {}, resume = null } = facts;
    super(message);
    this.name = code === 'ABORTED' ? 'AbortError' : 'ClientError';
    this.code = code;
    this.applied = applied;
    this.advice = adviceOn(code, status, details);
    this.status = status;
    this.details = details;
    this.resume = resume;
  }
}

function adviceOn(code: ClientErrorCode, status: number | null, details: ClientError['details']): Advice {
  // A denial that names an action comes from a policy, which would also deny a new token.
  if (code === 'AUTHENTICATION_REQUIRED' || (code === 'ACCESS_DENIED' && !details['action'])) return 'sign-in';
  if (
    /^(CURSOR_INVALID|RETRY_TOKEN_INVALID|ITEM_NOT_FOUND|NEIGHBOUR_NOT_FOUND|PRECONDITION_FAILED|WIRE_ANSWER_TOO_LARGE)$/.test(
      code,
    )
  )
    return 'reload';
  return code === 'UNREACHABLE' || code === 'ABORTED' || code === 'TOO_MANY_REQUESTS' || (status !== null && status >= 500)
    ? 'retry'
    : 'correct';
}

/** Returns the error for an invalid argument, detected before anything is sent. */
export const mistake = (message: string): ClientError => new ClientError('REQUEST_INVALID', message);
