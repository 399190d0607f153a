/**
 * Keeps a session's reads monotonic: while the response is older than what the session has seen, the read is repeated on more
 * replicas.
 */
import { TriptychError } from '@app/contracts';
import { catchError, concatMap, type Observable, of } from 'rxjs';
import type { CqlLevel, RowHead } from './partitions.js';
import { NEXT_LEVEL } from './levels.js';
import { decodeSeen } from './seen.js';

export interface Covering<T> {
  readonly answer: T;
  /** True if all replicas responded, but none of them has a write that the session has seen. That write has been lost. */
  readonly isAhead: boolean;
}

/**
 * Fails with the errors of `read`, or with STORE_SESSION_AHEAD if the additional replicas are unavailable.
 * @param seen what the session has seen of the row, if anything
 */
export function readCovering<T extends { readonly head: RowHead }>(
  seen: Uint8Array | undefined,
  consistency: CqlLevel,
  read: (consistency: CqlLevel) => Observable<T>,
): Observable<Covering<T>> {
  const { stamp } = decodeSeen(seen);
  const ask = (further: CqlLevel): Observable<Covering<T>> =>
    readCovering(seen, further, read).pipe(
      catchError((error: unknown) => {
        const details = error instanceof TriptychError ? error.details : {};
        throw new TriptychError('STORE_SESSION_AHEAD', 'the reachable replicas lack writes that the session has seen', details, {
          cause: error,
        });
      }),
    );
  // A single replica's head stamp does not prove that the replica is up to date. It may have the session's last write but lack an
  // earlier one.
  if (seen !== undefined && consistency === 'LOCAL_ONE') return ask('LOCAL_QUORUM');
  return read(consistency).pipe(
    concatMap((answer) => {
      const further = NEXT_LEVEL[consistency];
      return answer.head.stamp >= stamp || further === null ? of({ answer, isAhead: answer.head.stamp < stamp }) : ask(further);
    }),
  );
}
