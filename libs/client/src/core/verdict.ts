/**
 * What an answer allows, as docs/use/errors.md has it. The code decides. Without one, the answer is not a gateway's but that of a load
 * balancer, a proxy or a hotel's login page: then the status decides, and another gateway is worth a try.
 */
import type { HttpResult } from './ports.js';

export interface Verdict {
  /**
   * `done`: the request succeeded. `elsewhere`: try another gateway. `stop`: any gateway would say the same. `new-session`: repeat it
   * without the session token. `stranger`: this was no gateway; if there is none anywhere, the URLs are wrong.
   */
  readonly next: 'done' | 'elsewhere' | 'stop' | 'new-session' | 'stranger';
  /** Whether a write may have taken effect. */
  readonly mayHaveApplied: boolean;
  readonly code: string | null;
  /** How long the gateway wants to be left alone, ms. */
  readonly retryAfterMs: number;
}

/** The codes after which a write may have taken effect. A test compares them with the table of errors. */
const UNCERTAIN = new RegExp(
  '^(STORE_(WRITE_TIMEOUT|WRITE_UNCERTAIN|FAILED)|WIRE_(CONNECTION_LOST|DEADLINE|ANSWER_TOO_LARGE|PROTOCOL)|' +
    'CIRCUIT_TIMEOUT|DEADLINE_EXCEEDED|INTERNAL)$',
);

export function verdictOn(result: HttpResult): Verdict {
  if (result.kind !== 'answer') return { next: 'elsewhere', mayHaveApplied: result.kind === 'lost', code: null, retryAfterMs: 0 };
  const { status, headers, body } = result;
  const isJson = /^\s*{/.test(body);
  // A login page comes with status 200 too.
  if (status < 300 && (isJson || status === 204)) return { next: 'done', mayHaveApplied: true, code: null, retryAfterMs: 0 };
  const code = (isJson && codeIn(body)) || null;
  const isTemporary = status >= 500 || status === 408 || status === 425 || status === 429;
  return {
    next: nextAfter(code, isTemporary),
    mayHaveApplied: code === null ? status < 400 || status >= 500 : UNCERTAIN.test(code),
    code,
    // A date instead of seconds counts as none.
    retryAfterMs: 1_000 * (Number(headers['retry-after']) || 0),
  };
}

function nextAfter(code: string | null, isTemporary: boolean): Verdict['next'] {
  if (code === 'SESSION_TOKEN_INVALID') return 'new-session';
  // The same answer would be too large everywhere.
  if (code === 'WIRE_ANSWER_TOO_LARGE') return 'stop';
  if (isTemporary) return 'elsewhere';
  return code === null ? 'stranger' : 'stop';
}

/** A regular expression, because parsing each answer would cost a load generator too much CPU. */
export const codeIn = (body: string): string | null => (/"code":\s*"(\w+)"/.exec(body) || [])[1] || null;
