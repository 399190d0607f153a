/**
 * Lets a command wait for a store that is briefly unreachable. Store nodes disconnect a client that is silent for two seconds, and
 * a command that compares a large catalog can be busy for longer. The client then needs up to a second to reconnect.
 */
import { pause } from '@app/circuit';
import { TriptychError } from '@app/contracts';
import { type ListStore, UncertainBatch } from '@app/list-store';
import type { Clock } from '@app/time';
import { catchError, concatMap, type Observable, retry, throwError } from 'rxjs';

export type PatientStore = Pick<ListStore, 'list' | 'get' | 'write' | 'writeAll' | 'addAll'>;

const RETRIES = 10;
const RETRY_PAUSE_MS = 500;
const RECONNECT_MS = 1_500;

/** Retries calls that certainly had no effect, for five seconds. A batch with an unknown outcome is left to the caller to resume. */
export function patientStore(store: ListStore, clock: Clock): PatientStore {
  const patiently = <T>(call$: Observable<T>): Observable<T> =>
    call$.pipe(
      retry({ count: RETRIES, delay: (error) => (hadNoEffect(error) ? pause(clock, RETRY_PAUSE_MS) : throwError(() => error)) }),
    );
  const afterReconnecting = (error: unknown): Observable<never> => {
    const failure$ = throwError(() => error);
    return error instanceof UncertainBatch ? pause(clock, RECONNECT_MS).pipe(concatMap(() => failure$)) : failure$;
  };
  return {
    list: (request, context) => patiently(store.list(request, context)),
    get: (request, context) => patiently(store.get(request, context)),
    write: (request, context) => patiently(store.write(request, context)),
    addAll: (request, context) => patiently(store.addAll(request, context)),
    writeAll: (request, context) => patiently(store.writeAll(request, context)).pipe(catchError(afterReconnecting)),
  };
}

const hadNoEffect = (error: unknown): boolean =>
  error instanceof TriptychError &&
  error.code === 'STORE_QUORUM_UNAVAILABLE' &&
  !('pending' in error && error.pending !== undefined);
