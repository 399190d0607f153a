/**
 * Keeps two applications from using one follower name, which would give each only some of the owners. Applications with a credential
 * have separate rows. The others share one, so the first records its name beside the follower's progress. The progress stays where
 * 0.4.0 keeps it, and 0.4.0 ignores the item.
 *
 * A process first writes a bid. As with a lease, of two that bid at once, at least one then reads the other. That one withdraws its
 * bid and starts over, so the last to withdraw finds the name free. The record itself is never withdrawn.
 */
import { hash } from 'node:crypto';
import { concatMap, defer, map, type Observable, of } from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, type FollowedList, followedName, type Operation, progressRow } from '@app/contracts';
import { decodeProgress, encodeProgress, type ListStore, progressPrefix, readList } from '@app/list-store';
import type { Clock, Random } from '@app/time';

const BACKOFF_MAX_MS = 500;

export interface NameClaim {
  readonly store: Pick<ListStore, 'list' | 'write'>;
  readonly storeId: string;
  readonly list: FollowedList;
  readonly follower: string;
  /** The same in all processes of an application. */
  readonly application: string;
  /** Unique to the process, and the same in each of its attempts. */
  readonly process: string;
  readonly clock: Clock;
  readonly random: Random;
}

/** Emits null if the name belongs to the application, or else the application that has it. Fails with the errors of the store. */
export function claimName(claim: NameClaim, context: () => CallContext): Observable<string | null> {
  const { store, storeId, list, follower, application, process, clock, random } = claim;
  const row = progressRow(followedName(list), null);
  const prefix = `${progressPrefix(follower, list, storeId)}application.`;
  const record = prefix + hash('sha256', application).slice(0, 12);
  const bid = `${record}.${process}`;
  const add = { kind: 'add', value: encodeProgress(application) } as const;
  const write = (item: string, operation: Operation): Observable<unknown> =>
    defer(() => store.write({ ...row, item, operation, level: 'QUORUM' }, context()));
  const decide = (hasBid: boolean): Observable<string | null> =>
    defer(() => readList(store, row, context)).pipe(
      concatMap((items) => {
        const has = (name: string): boolean => items.some(({ item }) => item === name);
        if (has(record)) return of(null);
        const rival = items.find(({ item }) => item.startsWith(prefix) && !item.startsWith(record));
        if (rival === undefined)
          return hasBid ? write(record, add).pipe(map(() => null)) : write(bid, add).pipe(concatMap(() => decide(true)));
        if (!has(bid)) return of(String(decodeProgress(rival.value)));
        return write(bid, { kind: 'remove' }).pipe(
          concatMap(() => pause(clock, BACKOFF_MAX_MS * random.fraction())),
          concatMap(() => decide(false)),
        );
      }),
    );
  return decide(false);
}
