/**
 * Finds the owners of an item in an indexed list. The engine's index yields only candidates (owner-index.ts in libs/contracts), so
 * each is confirmed by the list's ordinary lookup at QUORUM, which also applies limits and erasures.
 */
import { hash } from 'node:crypto';
import { catchError, concatMap, defer, EMPTY, from, map, mergeMap, type Observable, of, throwError, toArray } from 'rxjs';
import {
  assert,
  type CallContext,
  declaredListOf,
  FOLLOWER_PRINCIPAL,
  type RowKey,
  sharedListOf,
  TriptychError,
} from '@app/contracts';
import type { IndexedItem, ListStore, OwnerIndex } from '@app/list-store';
import type { Clock } from '@app/time';
import { requireServerCaller } from '../client/call-contexts.js';
import { PAGE_MAX } from '../read-in-pages.js';
import { checkId } from './check-id.js';
import { indexedListOf, type ListDeclaration } from './list-declaration.js';
import type { IndexedService } from './list-service.js';

/** A page is read in rounds of at most this many candidates, so that it can end early. */
const ROUND_CANDIDATES = 100;
/** A round can find no owner, as when Cassandra's index yields only rows of other lists. This bounds the cost of a page. */
const ROUNDS_MAX = 20;
/** A page starts no further round once it has used this fraction of its time. */
const ROUNDS_TIME_SHARE = 1 / 3;
/** With four, a caller that pages without a pause doubles the p99 of other requests. */
const CONFIRMED_AT_ONCE = 2;
const CHECKSUM_LENGTH = 12;

export interface OwnerPorts {
  readonly index: OwnerIndex | undefined;
  /** Applies the list's limits. */
  readonly rows: Pick<ListStore, 'get'>;
  readonly clock: Clock;
}

interface Found {
  readonly owners: readonly string[];
  /** The engine's cursor. */
  readonly next: string | undefined;
}

/** list-service.ts describes the methods and their errors. */
export function listOwners(declaration: ListDeclaration, { index, rows, clock }: OwnerPorts): IndexedService {
  assert(index !== undefined, 'this store does not support indexed lists');
  const list = indexedListOf(declaration);
  const ownerOf = (key: RowKey): string | undefined =>
    declaration.list.shared === true ? sharedListOf(key)?.group : declaredListOf(key)?.user;

  const confirm = (row: string, { table, item }: IndexedItem, context: CallContext): Observable<string> => {
    const owner = ownerOf({ table, row });
    if (owner === undefined) return EMPTY;
    return defer(() => rows.get({ table, row, items: [item], level: 'QUORUM' }, context)).pipe(
      concatMap(({ items: [found] }) => (found === null ? [] : [owner])),
      catchError((error: unknown) => throwError(() => withoutOwner(error))),
    );
  };

  const readRound = (query: IndexedItem, limit: number, after: string | undefined, context: CallContext): Observable<Found> =>
    index.candidates({ ...query, limit: Math.min(limit, ROUND_CANDIDATES), after }, context).pipe(
      concatMap(({ rows: candidates, next }) =>
        from(candidates).pipe(
          mergeMap((row) => confirm(row, query, context), CONFIRMED_AT_ONCE),
          toArray(),
          map((owners) => ({ owners, next })),
        ),
      ),
    );

  return {
    owners: ({ item, limit, after }, given) =>
      defer(() => {
        requireServerCaller(given);
        const query = { ...list, item: checkId('item', item) };
        if (!Number.isInteger(limit) || limit < 1 || limit > PAGE_MAX)
          throw new TriptychError('REQUEST_INVALID', `limit: must be an integer from 1 to ${PAGE_MAX}`);
        const context = yielding(given);
        const startMs = clock.monotonicMs();
        const hasTime = (): boolean => clock.monotonicMs() - startMs < ROUNDS_TIME_SHARE * (context.deadlineMs - startMs);
        const fill = (before: Found, round = 1): Observable<Found> =>
          readRound(query, limit - before.owners.length, before.next, context).pipe(
            concatMap(({ owners, next }) => {
              const found = { owners: [...before.owners, ...owners], next };
              const isOpen = next !== undefined && found.owners.length < limit;
              return isOpen && round < ROUNDS_MAX && hasTime() ? fill(found, round + 1) : of(found);
            }),
          );
        return fill({ owners: [], next: after === undefined ? undefined : openCursor(query, after) }).pipe(
          map(({ owners, next }) => ({ owners, next: next === undefined ? null : cursorOf(query, next) })),
        );
      }),
    estimateOwners: ({ item }, context) =>
      defer(() => {
        requireServerCaller(context);
        return index
          .estimate({ ...list, item: checkId('item', item) }, context)
          .pipe(map(({ count, coverage }) => ({ count: Math.round(count / coverage) })));
      }),
  };
}

/** A store node lets an application's requests go before the calls of its followers, and these calls are bulk work too. */
const yielding = ({ deadlineMs, traceId }: CallContext): CallContext => ({
  deadlineMs,
  traceId,
  priority: 'background',
  principal: { kind: 'service', name: FOLLOWER_PRINCIPAL },
});

/** The error of a lookup may name its row, and a controller may forward the error to a device. */
function withoutOwner(error: unknown): unknown {
  if (!(error instanceof TriptychError)) return error;
  const numbers = Object.entries(error.details).filter(([, value]) => typeof value === 'number');
  const { code, reasonCode } = error;
  return new TriptychError(code, `could not read the list of a possible owner: ${code}`, Object.fromEntries(numbers), {
    reasonCode,
  });
}

/** Only servers hold a cursor, so a checksum suffices. It catches a cursor that is damaged, or belongs to another query. */
const cursorOf = ({ table, list, item }: IndexedItem, next: string): string =>
  hash('sha256', `${table} ${list} ${item} ${next}`, 'base64url').slice(0, CHECKSUM_LENGTH) +
  Buffer.from(next).toString('base64url');

function openCursor(query: IndexedItem, cursor: unknown): string {
  const next = typeof cursor === 'string' ? Buffer.from(cursor.slice(CHECKSUM_LENGTH), 'base64url').toString() : '';
  if (cursorOf(query, next) === cursor) return next;
  throw new TriptychError('CURSOR_INVALID', 'after: must be the `next` of an earlier page for the same list and item');
}
