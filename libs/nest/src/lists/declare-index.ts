/** Declares the index of a list at startup. Readiness does not wait for it, because only `owners` needs the index. */
import { catchError, defer, EMPTY, type Observable, repeat, retry } from 'rxjs';
import { pause } from '@app/circuit';
import type { CallContext, TriptychError } from '@app/contracts';
import type { OwnerIndex } from '@app/list-store';
import { indexedListOf, type ListDeclaration } from '@app/services';
import type { Clock } from '@app/time';
import type { Log } from '../tokens.js';

const RETRY_MS = 500;
const RETRY_MAX_MS = 10_000;
/** A restored cluster has no index until it is declared again. */
const REPEAT_MS = 300_000;
/** Other errors are usual while a cluster starts. */
const WARN_AFTER_FAILURES = 6;

/** Runs until it is denied or unsubscribed, and logs each kind of failure once. */
export function declareIndex(
  index: OwnerIndex,
  list: ListDeclaration,
  { clock, log, context }: { readonly clock: Clock; readonly log: Log; readonly context: () => CallContext },
): Observable<unknown> {
  const warned = new Set<string>();
  const afterFailure = (error: TriptychError, failures: number): Observable<unknown> => {
    const { code, message } = error;
    if (code === 'ACCESS_DENIED') throw error;
    if (!warned.has(code) && (failures >= WARN_AFTER_FAILURES || code === 'INDEX_NOT_READY')) {
      warned.add(code);
      log.warn({ list: list.name, reason: message }, 'cannot index a list; will retry');
    }
    return pause(clock, Math.min(RETRY_MAX_MS, RETRY_MS * failures));
  };
  return defer(() => index.declare(indexedListOf(list), context())).pipe(
    retry({ delay: afterFailure }),
    repeat({ delay: () => pause(clock, REPEAT_MS) }),
    catchError(({ message }: TriptychError) => {
      log.info({ list: list.name, reason: message }, 'leaving the index of a list to an application that writes the list');
      return EMPTY;
    }),
  );
}
