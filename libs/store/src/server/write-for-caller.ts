import { concatMap, map, type Observable, of } from 'rxjs';
import type { CallContext, Operation, PrepareReply, PrepareRequest } from '@app/contracts';
import type { StoreNode } from '../node/store-node.js';

/** Runs both steps of a write for a caller that may not send deltas, and responds that there is nothing to commit. */
export function writeForCaller(
  node: Pick<StoreNode, 'prepare' | 'commit'>,
  { table, row, item }: PrepareRequest,
  operation: Operation,
  context: CallContext,
): Observable<PrepareReply> {
  const rowRequest = { table, row, level: 'QUORUM' } as const;
  return node.prepare({ ...rowRequest, item, operation }, context).pipe(
    concatMap((prepared) => {
      if (prepared.delta === null) return of(prepared);
      return node
        .commit({ ...rowRequest, delta: prepared.delta, seen: prepared.seen }, context)
        .pipe(map(({ achieved, seen }) => ({ achieved, seen, item: prepared.item, delta: null })));
    }),
  );
}
