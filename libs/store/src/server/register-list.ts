/**
 * Adds an application's list to the registry from which export and erasure find a user's lists. The node commits the add itself, and
 * tells the caller that there is nothing to commit. If an application could send deltas for that row, it could remove the entries of
 * other teams, and their lists would then survive an erasure. Declarations are published in the same way.
 */
import { concatMap, map, type Observable, of } from 'rxjs';
import { type CallContext, LIST_DECLARATIONS, type PrepareReply, type PrepareRequest } from '@app/contracts';
import type { StoreNode } from '../node/store-node.js';

export function registerList(
  node: Pick<StoreNode, 'prepare' | 'commit'>,
  { table, row, item, operation }: PrepareRequest,
  context: CallContext,
): Observable<PrepareReply> {
  const terms = { table, row, level: 'QUORUM' } as const;
  const value = row === LIST_DECLARATIONS.row && operation.kind === 'add' ? operation.value : new Uint8Array(0);
  return node.prepare({ ...terms, item, operation: { kind: 'add', value } }, context).pipe(
    concatMap((prepared) => {
      if (prepared.delta === null) return of(prepared);
      return node
        .commit({ ...terms, delta: prepared.delta, seen: prepared.seen }, context)
        .pipe(map(({ achieved, seen }) => ({ achieved, seen, item: prepared.item, delta: null })));
    }),
  );
}
