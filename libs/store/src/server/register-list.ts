/**
 * Adds an application's list to the registry from which export and erasure find a user's lists. The node commits the add itself, and
 * tells the caller that there is nothing to commit. If an application could send deltas for that row, it could remove the entries of
 * other teams, and their lists would then survive an erasure.
 */
import { concatMap, map, type Observable, of } from 'rxjs';
import { type CallContext, LIST_REGISTRY, type PrepareReply } from '@app/contracts';
import type { StoreNode } from '../node/store-node.js';

export function registerList(
  node: Pick<StoreNode, 'prepare' | 'commit'>,
  item: string,
  context: CallContext,
): Observable<PrepareReply> {
  const terms = { ...LIST_REGISTRY, level: 'QUORUM' } as const;
  return node.prepare({ ...terms, item, operation: { kind: 'add', value: new Uint8Array(0) } }, context).pipe(
    concatMap((prepared) => {
      if (prepared.delta === null) return of(prepared);
      return node
        .commit({ ...terms, delta: prepared.delta, seen: prepared.seen }, context)
        .pipe(map(({ achieved, seen }) => ({ achieved, seen, item: prepared.item, delta: null })));
    }),
  );
}
