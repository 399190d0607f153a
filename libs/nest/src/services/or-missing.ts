/**
 * Makes a part of a page optional. If the part fails, `missing` is emitted instead, marked as degraded and with the cause. Client
 * errors (4xx) still fail the page. So does any error that is not a TriptychError, because it indicates a bug in the page. A bug
 * in a service arrives as INTERNAL (served.ts), and therefore only degrades the part.
 */
import { catchError, of, type OperatorFunction } from 'rxjs';
import { PROBLEMS } from '@app/http';
import type { Served } from '@app/circuit';
import { type ErrorCode, TriptychError } from '@app/contracts';

export function orMissing<T, M>(missing: M): OperatorFunction<Served<T>, Served<T | M>> {
  return catchError((cause: unknown) => {
    if (isServerError(cause)) return of({ value: missing, degraded: true, cause } as const);
    throw cause;
  });
}

/** Like `orMissing`, for `count` parts that fail together. */
export function eachOrMissing<T, M>(count: number, missing: M): OperatorFunction<readonly Served<T>[], readonly Served<T | M>[]> {
  return catchError((cause: unknown) => {
    if (isServerError(cause))
      return of(Array.from({ length: count }, () => ({ value: missing, degraded: true, cause }) as const));
    throw cause;
  });
}

/** Returns the error code of a degraded part, or null if the part is not degraded. */
export function causeOf(part: Served<unknown>): ErrorCode | null {
  if (!part.degraded) return null;
  return part.cause instanceof TriptychError ? part.cause.code : 'INTERNAL';
}

/** A failure or timeout that neither the request nor the page caused. */
const isServerError = (error: unknown): boolean => error instanceof TriptychError && PROBLEMS[error.code].status >= 500;
