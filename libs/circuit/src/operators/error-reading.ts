/**
 * Classifies errors for the operators, based on the error table. Two kinds of error do not count against the dependency:
 * rejections and caller mistakes. A fallback may cover a rejection, but only the caller can fix a mistake. Unknown errors are
 * treated as the worst case.
 */
import { InvariantViolation, TriptychError } from '@app/contracts';

export function mayHaveApplied(error: unknown): boolean {
  return !(error instanceof TriptychError) || error.applied === 'unknown';
}

/** Returns whether a retry may help. Rejections, caller mistakes and invariant violations are not retried. */
export function isTransient(error: unknown): boolean {
  if (error instanceof InvariantViolation) return false;
  return !(error instanceof TriptychError) || error.breaker === 'counts';
}

/** Returns whether the dependency failed or rejected the call. Fallbacks must not hide caller mistakes or bugs. */
export function isUnavailable(error: unknown): boolean {
  return isTransient(error) || (error instanceof TriptychError && error.about !== 'request');
}

/** Chooses which attempt's error to report: the later one, unless only the earlier attempt may have taken effect. */
export function keepDoubt(earlier: unknown, later: unknown): unknown {
  return mayHaveApplied(earlier) && !mayHaveApplied(later) ? earlier : later;
}
