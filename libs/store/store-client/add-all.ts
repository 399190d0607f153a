/**
 * `addAll` for the built-in engine. The nodes prepare and commit it like any batch. It has no session, results or retry token, so
 * the client passes the deltas from PREPARE to COMMIT without decoding them.
 */
import { deferThen } from '@app/circuit';
import type { AddAllRequest, CallContext, CommitAllRequest, PrepareAllReply, TriptychError } from '@app/contracts';
import type { AddAllReply } from '@app/list-store';
import { type Observable, of, tap } from 'rxjs';
import type { ReplicaCalls } from './replica-calls.js';

export function addAll(calls: ReplicaCalls, request: AddAllRequest, context: CallContext): Observable<AddAllReply> {
  const { table, row, level } = request;
  const { prepareMany, commitMany } = calls.phases;
  const prepare = () => calls.ask(prepareMany, request, context, (value: PrepareAllReply, node) => ({ value, node }));
  return deferThen(prepare, ({ value: { deltas, achieved, areNew }, node }): Observable<AddAllReply> => {
    if (request.onlyIfNew === true && areNew !== true) return of({ achieved, isSkipped: true });
    if (deltas.length === 0) return of({ achieved });
    const payload: CommitAllRequest = { table, row, ...(level !== undefined && { level }), deltas };
    const counted = (error: TriptychError): void => void (calls.stats.uncertainWrites += Number(error.applied === 'unknown'));
    return calls.commitAll(commitMany, payload, context, false, node).pipe(tap({ error: counted }));
  });
}
