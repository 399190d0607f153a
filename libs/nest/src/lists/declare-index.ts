/** Declares the index of a list at startup. Readiness does not wait for it, because only `owners` needs the index. */
import { defer, type Observable, repeat, retry } from 'rxjs';
import { pause } from '@app/circuit';
import type { CallContext, TriptychError } from '@app/contracts';
import type { OwnerIndex } from '@app/list-store';
import { indexedListOf, type ListDeclaration } from '@app/services';
import type { Clock } from '@app/time';
import type { Log } from '../tokens.js';

const RETRY_MS = 500;
const RETRY_MAX_MS = 10_000;
/** A new region has no index until it is declared again, and a denied application may be given the right. */
const REPEAT_MS = 300_000;
/** Other errors are usual while a cluster starts. */
const WARN_AFTER_FAILURES = 6;

/** Runs until it is unsubscribed, and logs each kind of failure once. */
export function declareIndex(
  index: OwnerIndex,
  list: ListDeclaration,
  { clock, log, context }: { readonly clock: Clock; readonly log: Log; readonly context: () => CallContext },
): Observable<unknown> {
  const logged = new Set<string>();
  const afterFailure = ({ code, message }: TriptychError, failures: number): Observable<unknown> => {
    const isDenied = code === 'ACCESS_DENIED';
    if (!logged.has(code) && (isDenied || failures >= WARN_AFTER_FAILURES || code === 'INDEX_NOT_READY')) {
      logged.add(code);
      const fields = { list: list.name, reason: message };
      if (isDenied) log.info(fields, 'leaving the index of a list to an application that writes the list');
      else log.warn(fields, 'cannot index a list; will retry');
    }
    return pause(clock, isDenied ? REPEAT_MS : Math.min(RETRY_MAX_MS, RETRY_MS * failures));
  };
  return defer(() => index.declare(indexedListOf(list), context())).pipe(
    retry({ delay: afterFailure }),
    repeat({ delay: () => pause(clock, REPEAT_MS) }),
  );
}
