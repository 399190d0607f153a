/**
 * Keeps two applications from using one follower name, which would give each only some of the owners. Applications with a credential
 * have separate rows. The others share one, so the first records its name beside the follower's progress. The progress stays where
 * 0.4.0 keeps it, and 0.4.0 ignores the item. As with a lease, of two that write at once, at least one then reads the other.
 */
import { hash } from 'node:crypto';
import { concatMap, defer, map, type Observable, of } from 'rxjs';
import { type CallContext, type FollowedList, followedName, type Operation, progressRow } from '@app/contracts';
import { decodeProgress, encodeProgress, type ListStore, progressPrefix, readList } from '@app/list-store';

export interface NameClaim {
  readonly store: Pick<ListStore, 'list' | 'write'>;
  readonly storeId: string;
  readonly list: FollowedList;
  readonly follower: string;
  /** The same in all processes of an application. */
  readonly application: string;
}

/** Emits null if the name belongs to the application, or else the application that has it. Fails with the errors of the store. */
export function claimName(claim: NameClaim, context: () => CallContext): Observable<string | null> {
  const { store, storeId, list, follower, application } = claim;
  const row = progressRow(followedName(list), null);
  const prefix = `${progressPrefix(follower, list, storeId)}application.`;
  const own = prefix + hash('sha256', application).slice(0, 12);
  const write = (operation: Operation): Observable<unknown> =>
    defer(() => store.write({ ...row, item: own, operation, level: 'QUORUM' }, context()));
  const claims$ = defer(() => readList(store, row, context)).pipe(
    map((items) => {
      const other = items.find(({ item }) => item.startsWith(prefix) && item !== own);
      return { isClaimed: items.some(({ item }) => item === own), other: other ? String(decodeProgress(other.value)) : null };
    }),
  );
  const firstClaim$ = write({ kind: 'add', value: encodeProgress(application) }).pipe(
    concatMap(() => claims$),
    concatMap(({ other }) => (other === null ? of(null) : write({ kind: 'remove' }).pipe(map(() => other)))),
  );
  return claims$.pipe(concatMap(({ isClaimed, other }) => (isClaimed || other !== null ? of(other) : firstClaim$)));
}
