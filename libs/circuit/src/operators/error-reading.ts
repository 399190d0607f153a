/**
 * Classifies errors for the operators, based on the error table. Two kinds of error do not count against the dependency:
 * rejections and caller mistakes. A fallback may cover a rejection, but only the caller can fix a mistake. Unknown errors are
 * treated as the worst case.
 */
import { TriptychError } from '@app/contracts';

const BUG_NAMES: ReadonlySet<string> = new Set(['TypeError', 'ReferenceError', 'RangeError', 'SyntaxError']);

/** Returns whether the error is a Nest `HttpException` with a 4xx status. It is recognized by shape, from any copy of Nest. */
export function isHttpClientError(error: unknown): boolean {
  const exception = error as { getStatus?: () => number; getResponse?: unknown } | null | undefined;
  if (typeof exception?.getStatus !== 'function' || typeof exception.getResponse !== 'function') return false;
  const status = exception.getStatus();
  return status >= 400 && status < 500;
}

/**
 * Returns whether the error is a bug in this process: an `InvariantViolation`, `TypeError`, `ReferenceError`, `RangeError` or
 * `SyntaxError`. A failing dependency can also cause the last four, so they do not count as bugs in these cases:
 * - The error has a `cause`, as a network error of `fetch` does.
 * - The error has a Node `code`, other than the codes for an invalid argument.
 * - The error comes from parsing JSON.
 */
export function isProgrammingError(error: unknown): boolean {
  // Unlike `instanceof`, this also recognizes errors from another realm, such as those of Node's own modules under Jest.
  if (Object.prototype.toString.call(error) !== '[object Error]') return false;
  const { name, message, cause, code } = error as Error & { code?: unknown };
  if (name === 'InvariantViolation') return true;
  if (!BUG_NAMES.has(name) || cause !== undefined) return false;
  if (code !== undefined) return code === 'ERR_INVALID_ARG_TYPE' || code === 'ERR_INVALID_ARG_VALUE';
  return name !== 'SyntaxError' || !message.includes('JSON');
}

export function mayHaveApplied(error: unknown): boolean {
  return !(error instanceof TriptychError) || error.applied === 'unknown';
}

/** Returns whether a retry may help. Rejections, caller mistakes and programming errors are not retried. */
export function isTransient(error: unknown): boolean {
  if (error instanceof TriptychError) return error.breaker === 'counts';
  return !isHttpClientError(error) && !isProgrammingError(error);
}

/** Returns whether the dependency failed or rejected the call. Fallbacks must not hide caller mistakes or bugs. */
export function isUnavailable(error: unknown): boolean {
  return isTransient(error) || (error instanceof TriptychError && error.about !== 'request');
}

/** Chooses which attempt's error to report: the later one, unless only the earlier attempt may have taken effect. */
export function keepDoubt(earlier: unknown, later: unknown): unknown {
  return mayHaveApplied(earlier) && !mayHaveApplied(later) ? earlier : later;
}
