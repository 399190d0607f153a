import { catchError, map, of, type OperatorFunction } from 'rxjs';
import { isUnavailable, type Served } from '@app/circuit';

/**
 * Makes a client call optional. A reply becomes `{ value, degraded: false }`. If the service is unavailable, the operator emits
 * `{ value: missing, degraded: true, cause }`. Client errors (4xx) and programming errors still fail the call.
 */
export function optional<T, const M>(missing: M): OperatorFunction<T, Served<T | M>> {
  return (call$) =>
    call$.pipe(
      map((value) => ({ value, degraded: false }) as const),
      catchError((cause: unknown) => {
        if (!isUnavailable(cause)) throw cause;
        return of({ value: missing, degraded: true, cause } as const);
      }),
    );
}
