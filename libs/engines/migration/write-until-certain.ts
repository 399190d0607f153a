import type { CallContext } from '@app/contracts';
import type { ListStore, PendingWrite, WriteReply, WriteRequest } from '@app/list-store';
import { catchError, type Observable, throwError } from 'rxjs';

/** Maximum number of attempts for a write with an unknown outcome. */
const ATTEMPTS_MAX = 10;

/** Retries a write until its outcome is known. Otherwise the write could surface later and undo a user's change. */
export function writeUntilCertain(
  store: Pick<ListStore, 'write'>,
  request: WriteRequest,
  context: () => CallContext,
): Observable<WriteReply> {
  return untilCertain((pending?: PendingWrite) => store.write({ ...request, ...(pending && { pending }) }, context()));
}

/** Like `writeUntilCertain`, for any write whose error has the `pending` that resumes it. */
export function untilCertain<Pending, Reply>(write: (pending?: Pending) => Observable<Reply>): Observable<Reply> {
  const attempt = (number: number, pending?: Pending): Observable<Reply> =>
    write(pending).pipe(
      catchError((error: unknown) => {
        const left = (error as { readonly pending?: Pending }).pending;
        return left === undefined || number === ATTEMPTS_MAX ? throwError(() => error) : attempt(number + 1, left);
      }),
    );
  return attempt(1);
}
