import type { CallContext } from '@app/contracts';
import type { ListStore, PendingWrite, WriteFailure, WriteReply, WriteRequest } from '@app/list-store';
import { catchError, type Observable, throwError } from 'rxjs';

/** How often a write of unknown outcome is repeated. */
const REPEATS_MAX = 10;

/** An outcome that stays unknown could surface later and undo what a user has done since. So the same operation is sent until it is known. */
export function writeUntilCertain(
  store: Pick<ListStore, 'write'>,
  request: WriteRequest,
  context: () => CallContext,
): Observable<WriteReply> {
  const attempt = (number: number, pending?: PendingWrite): Observable<WriteReply> =>
    store.write({ ...request, ...(pending && { pending }) }, context()).pipe(
      catchError((error: unknown) => {
        const left = (error as Partial<WriteFailure>).pending;
        return left === undefined || number === REPEATS_MAX ? throwError(() => error) : attempt(number + 1, left);
      }),
    );
  return attempt(1);
}
