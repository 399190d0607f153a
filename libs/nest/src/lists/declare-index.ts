/** Declares the index of a list at startup. Readiness does not wait for it, because only `owners` needs the index. */
import { defer, EMPTY, type Observable, retry } from 'rxjs';
import { pause } from '@app/circuit';
import type { CallContext, TriptychError } from '@app/contracts';
import type { OwnerIndex } from '@app/list-store';
import { indexedListOf, type ListDeclaration } from '@app/services';
import type { Clock } from '@app/time';
import type { Log } from '../tokens.js';

const RETRY_MS = 500;
const RETRY_MAX_MS = 10_000;
/** Other errors are usual while a cluster starts. */
const WARN_AFTER_FAILURES = 6;

/** Retries until the declaration succeeds, is denied or is unsubscribed, and logs each kind of failure once. */
export function declareIndex(
  index: OwnerIndex,
  list: ListDeclaration,
  { clock, log, context }: { readonly clock: Clock; readonly log: Log; readonly context: () => CallContext },
): Observable<unknown> {
  const warned = new Set<string>();
  const delay = ({ code, message }: TriptychError, failures: number): Observable<unknown> => {
    if (code === 'ACCESS_DENIED') {
      log.info({ list: list.name, reason: message }, 'leaving the index of a list to an application that writes the list');
      return EMPTY;
    }
    if (!warned.has(code) && (failures >= WARN_AFTER_FAILURES || code === 'INDEX_NOT_READY')) {
      warned.add(code);
      log.warn({ list: list.name, reason: message }, 'cannot index a list; will retry');
    }
    return pause(clock, Math.min(RETRY_MAX_MS, RETRY_MS * failures));
  };
  return defer(() => index.declare(indexedListOf(list), context())).pipe(retry({ delay }));
}
