/** The one class of errors. `code` says what happened, `applied` whether a write may have taken effect, and `advice` what to do. */
import type { ErrorCode } from './api-types.js';

export type ClientErrorCode =
  /** One of the API. */
  | ErrorCode
  /** No gateway answered before the deadline. */
  | 'UNREACHABLE'
  /** Something answered that is no gateway: a wrong URL, a proxy, a login page. */
  | 'NOT_A_GATEWAY'
  /** The caller's signal or `close()` ended the call. The error's name is `AbortError`. */
  | 'ABORTED';

/**
 * `correct`: the call is wrong, and would fail again. `sign-in`: get a new token. `reload`: the list has changed; read it and try again.
 * `retry`: nothing is wrong with the call; try again later.
 */
export type Advice = 'correct' | 'sign-in' | 'reload' | 'retry';

export interface ClientErrorFacts {
  readonly applied?: 'no' | 'unknown';
  /** Status of the last answer. */
  readonly status?: number | null;
  /** The problem that the gateway described, with numbers such as `needed` and `alive`. */
  readonly details?: Readonly<Record<string, unknown>>;
  readonly resume?: (() => Promise<unknown>) | null;
}

export class ClientError extends Error {
  readonly code: ClientErrorCode;
  /** `no`: a write has certainly not taken effect. `unknown`: it may have, or may still do so. For reads always `no`. */
  readonly applied: 'no' | 'unknown';
  readonly advice: Advice;
  readonly status: number | null;
  readonly details: Readonly<Record<string, unknown>>;
  /**
   * Continues a write whose outcome is unknown, as the same operation: it cannot undo what others did since. Resolves like the first call.
   * Null if there is nothing to continue.
   */
  readonly resume: (() => Promise<unknown>) | null;

  constructor(code: ClientErrorCode, message: string, facts: ClientErrorFacts = {}) {
    const { applied = 'no', status = null, details = {}, resume = null } = facts;
    super(message);
    this.name = code === 'ABORTED' ? 'AbortError' : 'ClientError';
    this.code = code;
    this.applied = applied;
    this.advice = adviceOn(code, status);
    this.status = status;
    this.details = details;
    this.resume = resume;
  }
}

function adviceOn(code: ClientErrorCode, status: number | null): Advice {
  if (/^(AUTHENTICATION_REQUIRED|ACCESS_DENIED)$/.test(code)) return 'sign-in';
  if (/^(CURSOR_INVALID|RETRY_TOKEN_INVALID|ITEM_NOT_FOUND|NEIGHBOUR_NOT_FOUND|WIRE_ANSWER_TOO_LARGE)$/.test(code))
    return 'reload';
  return code === 'UNREACHABLE' || code === 'ABORTED' || code === 'TOO_MANY_REQUESTS' || (status !== null && status >= 500)
    ? 'retry'
    : 'correct';
}

/** A mistake in the program, found before anything is sent. */
export const mistake = (message: string): ClientError => new ClientError('REQUEST_INVALID', message);
