/**
 * Decides what to do after a response, based on its error code (docs/reference/errors.md). A gateway is recognized by its `Served-By`
 * header, because a captive portal can send any status and body, and a gateway's exception filter can replace the body. For a
 * response from anything else, the HTTP status decides, and another gateway is worth trying.
 */
import type { HttpAnswer, HttpResult } from './ports.js';

export interface Verdict {
  /**
   * - `done`: the request succeeded.
   * - `elsewhere`: try another gateway.
   * - `stop`: every gateway would return the same error.
   * - `new-session`: repeat the request without the session token.
   * - `new-expiry`: repeat the write with an expiry that is based on the time in this response.
   * - `stranger`: the response is not from a gateway. If that is true of every URL, the URLs are wrong.
   */
  readonly next: 'done' | 'elsewhere' | 'stop' | 'new-session' | 'new-expiry' | 'stranger';
  /** Whether a write may have taken effect. */
  readonly mayHaveApplied: boolean;
  readonly code: string | null;
  /** The response's `Retry-After`, or 0. */
  readonly retryAfterMs: number;
}

/** The codes after which a write may have taken effect. A test compares them with the error table. */
const UNCERTAIN = new RegExp(
  '^(STORE_(WRITE_TIMEOUT|WRITE_UNCERTAIN|FAILED)|WIRE_(CONNECTION_LOST|DEADLINE|ANSWER_TOO_LARGE|PROTOCOL)|' +
    'SERVICE_(FAILED|REPLY_INVALID)|CIRCUIT_TIMEOUT|DEADLINE_EXCEEDED|INTERNAL)$',
);

/** Error codes by HTTP status, for gateway responses whose body has no code. */
const CODES: Readonly<Record<number, string>> = {
  401: 'AUTHENTICATION_REQUIRED',
  403: 'ACCESS_DENIED',
  404: 'ITEM_NOT_FOUND',
  409: 'REQUEST_CONFLICT',
  429: 'TOO_MANY_REQUESTS',
};

export const isGateway = (headers: HttpAnswer['headers']): boolean => /zone=/.test(headers['served-by']!);

export function verdictOn(result: HttpResult): Verdict {
  if (result.kind !== 'answer') return { next: 'elsewhere', mayHaveApplied: result.kind === 'lost', code: null, retryAfterMs: 0 };
  const { status, headers, body } = result;
  const isOurs = isGateway(headers);
  if (status < 300 && isOurs) return { next: 'done', mayHaveApplied: true, code: null, retryAfterMs: 0 };
  // The round-robin proxy also sends problem details, and so does a gateway before it has parsed a request.
  const isProblem = body.includes('"urn:triptych:');
  const code =
    status >= 400 && (isOurs || isProblem)
      ? codeIn(body) || CODES[status] || (status < 500 ? 'REQUEST_INVALID' : 'INTERNAL')
      : null;
  const isTemporary = status >= 500 || status === 408 || status === 425 || status === 429;
  return {
    next: nextAfter(code, isTemporary),
    mayHaveApplied: code && isProblem ? UNCERTAIN.test(code) : status < 400 || status >= 500,
    code,
    // A Retry-After in date form is ignored.
    retryAfterMs: 1_000 * (Number(headers['retry-after']) || 0),
  };
}

function nextAfter(code: string | null, isTemporary: boolean): Verdict['next'] {
  if (code === 'SESSION_TOKEN_INVALID') return 'new-session';
  if (code === 'WRITE_EXPIRED') return 'new-expiry';
  // The response would be too large on every gateway.
  if (code === 'WIRE_ANSWER_TOO_LARGE') return 'stop';
  if (isTemporary) return 'elsewhere';
  return code === null ? 'stranger' : 'stop';
}

/** Uses a regular expression, because parsing every response would cost a load generator too much CPU. */
export const codeIn = (body: string): string | null => (/"code":\s*"(\w+)"/.exec(body) || [])[1] || null;
