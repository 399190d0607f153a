import { defer, type Observable, of, shareReplay } from 'rxjs';
import type { CallContext } from '@app/contracts';
import { partsOfSubject, registerStoredLists } from '@app/privacy';
import type { StoreConnection } from '../store/store-connection.js';

const searches = new WeakMap<StoreConnection, Observable<unknown>>();

/**
 * Emits once all of the subject's lists are registered. For a group, that takes a scan, because releases before 0.4.0 do not
 * register shared lists. A process repeats the scan only after a failure, and continues it if the caller unsubscribes.
 */
export function findSharedLists(connection: StoreConnection, subject: string, context: () => CallContext): Observable<unknown> {
  if (!partsOfSubject(subject).isGroup || !connection.servingEngine) return of(null);
  const search = (): Promise<void> => registerStoredLists(connection.store, connection.servingEngine!(), context);
  if (!searches.has(connection)) searches.set(connection, defer(search).pipe(shareReplay(1)));
  return searches.get(connection)!;
}
