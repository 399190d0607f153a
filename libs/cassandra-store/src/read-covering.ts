/** Reads at least what a session has seen: if the answer is behind it, further replicas are asked, at last all of them. */
import { TriptychError } from '@app/contracts';
import { catchError, concatMap, type Observable, of } from 'rxjs';
import type { Reach, RowHead } from './cells.js';
import { FURTHER } from './levels.js';
import { decodeSeen } from './seen.js';

export interface Covering<T> {
  readonly answer: T;
  /** All replicas answered, and none has what the session has seen: it was lost. */
  readonly isAhead: boolean;
}

/** @param seen of the row by the session; undefined: nothing   Errors: those of `read`, and STORE_SESSION_AHEAD if further replicas cannot be asked */
export function readCovering<T extends { readonly head: RowHead }>(
  seen: Uint8Array | undefined,
  reach: Reach,
  read: (reach: Reach) => Observable<T>,
): Observable<Covering<T>> {
  const { stamp } = decodeSeen(seen);
  const ask = (further: Reach): Observable<Covering<T>> =>
    readCovering(seen, further, read).pipe(
      catchError((error: unknown) => {
        const details = error instanceof TriptychError ? error.details : {};
        throw new TriptychError('STORE_SESSION_AHEAD', 'the session has seen more than the replicas in reach have', details, {
          cause: error,
        });
      }),
    );
  // The head of a single replica proves nothing: it may have the session's last write and miss the one before.
  if (seen !== undefined && reach === 'LOCAL_ONE') return ask('LOCAL_QUORUM');
  return read(reach).pipe(
    concatMap((answer) => {
      const further = FURTHER[reach];
      return answer.head.stamp >= stamp || further === null ? of({ answer, isAhead: answer.head.stamp < stamp }) : ask(further);
    }),
  );
}
