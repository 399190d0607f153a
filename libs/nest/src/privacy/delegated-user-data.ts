/**
 * An export or an erasure covers all of a user's lists, most of which an application cannot reach. Its replica therefore asks a store
 * node, which checks the credential and calls a built-in gateway. This file has both ends.
 */
import { concatMap, from, lastValueFrom, map, type Observable, toArray } from 'rxjs';
import { ADMIN_API, type AdminRoute, adminRoute } from '@app/admin-api';
import { type ClusterAgent, UserDataRequestSchema } from '@app/cluster-agent';
import { type CallContext, type RowKey, serviceContext } from '@app/contracts';
import type { RowReply } from '@app/list-store';
import { type ErasingSession, type Erasure, eraseUser, exportUser } from '@app/privacy';
import type { Clock, Random } from '@app/time';
import type { StoreConnection } from '../store/store-connection.js';
import { findSharedLists } from './find-shared-lists.js';

type Replica = NonNullable<ClusterAgent['replica']>;

interface Erased {
  readonly erasure: Erasure;
  /** The replies for the caller's session. `seen` is in base64. */
  readonly rows: (RowKey & { readonly achieved: RowReply['achieved']; readonly seen: string })[];
}

const CALL_TIMEOUT_MS = 10_000;

const base64Of = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

export function userDataRoute(connection: StoreConnection, clock: Clock, random: Random): AdminRoute {
  const { store, migration } = connection;
  const context = (): CallContext => serviceContext('user-data', clock.monotonicMs() + CALL_TIMEOUT_MS, 'write');
  return adminRoute(ADMIN_API.userData, {
    description: 'Exports or erases a user on behalf of an application.',
    access: 'store',
    body: UserDataRequestSchema,
    async handle({ action, user, level, session }): Promise<object> {
      await lastValueFrom(findSharedLists(connection, user, context));
      if (action === 'export') {
        const pieces = await lastValueFrom(from(exportUser({ store, clock, context, level }, user)).pipe(toArray()));
        return JSON.parse(pieces.join(''));
      }
      const rows: Erased['rows'] = [];
      const erasing: ErasingSession = {
        seenOf(key) {
          const known = session.find(({ table, row }) => table === key.table && row === key.row);
          return known && Buffer.from(known.seen, 'base64');
        },
        record: (key, { achieved, seen }) => void rows.push({ ...key, achieved, seen: base64Of(seen) }),
      };
      const erasure = await lastValueFrom(eraseUser({ store, migration, clock, random }, user, context, erasing));
      return { erasure, rows } satisfies Erased;
    },
  });
}

/** Like `exportUser`, in one piece. */
export async function* delegatedExport(
  replica: Replica,
  user: string,
  level: 'QUORUM' | 'ALL',
  external: object,
): AsyncGenerator<string> {
  yield JSON.stringify({ ...(await replica.userData({ action: 'export', user, level })), external });
}

/**
 * Like `eraseUser`. Unsubscribing does not stop the erasure.
 * @param rows$ emits the keys of the user's rows
 */
export function delegatedErasure(
  replica: Replica,
  user: string,
  rows$: Observable<RowKey[]>,
  erasing?: ErasingSession,
): Observable<Erasure> {
  const withSeen = (key: RowKey) => {
    const seen = erasing?.seenOf(key);
    return seen === undefined ? [] : { ...key, seen: base64Of(seen) };
  };
  return rows$.pipe(
    concatMap((keys) => replica.userData({ action: 'erase', user, session: keys.flatMap(withSeen) }) as Promise<Erased>),
    map(({ erasure, rows }) => {
      for (const { achieved, seen, ...key } of rows) erasing?.record(key, { achieved, seen: Buffer.from(seen, 'base64') });
      return erasure;
    }),
  );
}
