/** Turns the replies of services into the parts of a page. or-missing.ts makes such a part optional. */
import { catchError, type Observable, of, type OperatorFunction } from 'rxjs';
import { deferMap, isUnavailable, type Served } from '@app/circuit';
import { InvariantViolation, TriptychError } from '@app/contracts';

export const fresh = <T>(value: T): Served<T> => ({ value, degraded: false });

/** Like `map`, but a bug in the service becomes INTERNAL, so that it only degrades its part of a page. */
export function mapReply<Reply, T>(project: (reply: Reply) => T): OperatorFunction<Reply, T> {
  return (call$) => deferMap(() => call$, project, explained);
}

/** Marks a reply as fresh. Errors are those of `mapReply`. */
export const served = <T>(call$: Observable<T>): Observable<Served<T>> => deferMap(() => call$, fresh, explained);

/** If the service is unavailable, emits the result of `earlier` as degraded. The call still fails if that result is null. */
export function orEarlier<T>(earlier: () => { readonly value: T } | null): OperatorFunction<Served<T>, Served<T>> {
  return catchError((cause: unknown) => {
    const last = isUnavailable(cause) ? earlier() : null;
    if (last === null) throw cause;
    return of({ value: last.value, degraded: true, cause } as const);
  });
}

function explained(cause: unknown): unknown {
  const isExplained = cause instanceof TriptychError && cause.code !== 'SERVICE_REPLY_INVALID';
  return isExplained || cause instanceof InvariantViolation
    ? cause
    : new TriptychError('INTERNAL', 'internal error', {}, { cause });
}
