/** A node of 0.4.0 would accept a write to an overflow row, so the client first has the cluster activate data format 11. */
import { type CallContext, PATTERNS, type RingMember, TriptychError } from '@app/contracts';
import { overflowNotActive } from '@app/store';
import { catchError, concatMap, defer, type Observable, throwError } from 'rxjs';
import type { StoreTransport } from './store-transport.js';

/**
 * Subscribes to `write$` once a node has confirmed the format. Fails with STORE_TABLE_UNKNOWN if it cannot be activated yet.
 * @param members returns the nodes to ask, in order
 */
export function afterActivation<T>(
  transport: Pick<StoreTransport, 'call'>,
  members: () => readonly RingMember[],
  context: CallContext,
  write$: Observable<T>,
): Observable<T> {
  const ask = ([member, ...others]: readonly RingMember[]): Observable<unknown> =>
    transport.call(member!, PATTERNS.activateOverflow, {}, context).pipe(
      catchError((cause: unknown) => {
        if (!(cause instanceof TriptychError) || cause.code === 'ACCESS_DENIED' || cause.code === 'STORE_TABLE_UNKNOWN')
          throw cause;
        if (cause.code === 'ROUTE_UNKNOWN') throw overflowNotActive(`waiting for ${member!.node}`);
        if (others.length > 0) return ask(others);
        return throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', cause.message, { needed: 1, alive: 0 }, { cause }));
      }),
    );
  return defer(() => ask(members())).pipe(concatMap(() => write$));
}
