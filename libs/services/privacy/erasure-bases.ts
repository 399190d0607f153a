/**
 * Determines what an erasure removes: the writes that any reachable replica has, in any region, and those that the erasing session
 * knows of. Every other write is concurrent with the erasure or later, and is kept, as after a clear.
 *
 * Dates would also identify the earlier writes of a region that is cut off. However, a wrong clock would then remove a later add.
 */
import { catchError, concatMap, defer, from, map, mergeMap, type Observable, of, throwError, toArray } from 'rxjs';
import { type CallContext, type ConsistencyLevel, type RowKey, TriptychError } from '@app/contracts';
import { type ListStore, readList, type RowReply } from '@app/list-store';
import type { Clock } from '@app/time';
import { recordNameOf, type RowBasis } from './erasure-rows.js';
import { rowsOfUser } from './list-registry.js';
import { inEveryRegion, type NextContext, type RowReader } from './read-row.js';

const ROWS_AT_ONCE = 4;
/** The timeout of a call that needs more than a local quorum, and may therefore wait for a node that is down. */
const OPTIONAL_CALL_MS = 2_000;

export interface ReadBasis extends RowBasis {
  /** The reply of the read at QUORUM. */
  readonly read: RowReply;
  /** Whether the row had no items, and the session knew nothing of it. */
  readonly isEmpty: boolean;
}

export interface Bases {
  readonly rows: readonly ReadBasis[];
  /** Whether a replica or a region did not respond. */
  readonly isPartial: boolean;
  /** The latest date of any item, in ms since 1970, or 0. */
  readonly newestMs: number;
}

interface GatheredRow {
  readonly key: RowKey;
  /** The dates of the row's items, or null if the list could not be read. */
  readonly dates: readonly number[] | null;
}

/** Returns contexts for the calls whose failure does not fail the erasure. */
export const briefly =
  (context: NextContext, clock: Clock): NextContext =>
  (): CallContext => {
    const next = context();
    return { ...next, deadlineMs: Math.min(clock.monotonicMs() + OPTIONAL_CALL_MS, next.deadlineMs) };
  };

/**
 * Changes nothing. Needs only a quorum of this region, and fails like `ListStore.get` without one.
 * @param seenOf returns what the erasing session has seen of a row
 */
export function readBases(
  { store, clock }: { readonly store: ListStore; readonly clock: Clock },
  user: string,
  context: NextContext,
  seenOf: (key: RowKey) => Uint8Array | undefined,
): Observable<Bases> {
  const optional = briefly(context, clock);
  // A read repairs the replicas that it involves, so afterwards the local quorum has everything that the read found.
  const gather = (reader: RowReader, level: ConsistencyLevel, next: NextContext): Observable<GatheredRow[]> =>
    rowsOfUser(reader, user, next).pipe(
      concatMap((keys) =>
        inOrder(keys, (key) =>
          readList(reader, key, next, level).pipe(
            map((items): GatheredRow => ({ key, dates: items.map(({ writtenAtMs }) => writtenAtMs) })),
            // A list that cannot be read can still be erased.
            catchError((error: unknown) => (level === 'QUORUM' ? of({ key, dates: null }) : throwError(() => error))),
          ),
        ),
      ),
    );
  const basisOf = ({ key, dates }: GatheredRow): Observable<ReadBasis> => {
    const read = (seen: Uint8Array | undefined): Observable<ReadBasis> =>
      defer(() => store.get({ ...key, items: [recordNameOf(user)], level: 'QUORUM', seen }, context())).pipe(
        map((reply) => ({
          ...key,
          read: reply,
          within: seen ? [reply.seen, seen] : [reply.seen],
          isEmpty: dates?.length === 0 && !seen,
        })),
      );
    // A session that saw a write on a replica that is now down must not prevent the erasure.
    return read(seenOf(key)).pipe(
      catchError((error: unknown) => (isSessionAhead(error) ? read(undefined) : throwError(() => error))),
    );
  };
  return defer(() => {
    let isPartial = false;
    return gather(inEveryRegion(store), 'ALL', optional).pipe(
      catchError(() => {
        isPartial = true;
        return gather(inEveryRegion(store), 'EACH_QUORUM', optional);
      }),
      catchError(() => gather(store, 'QUORUM', context)),
      concatMap((gathered) => {
        const newestMs = gathered.flatMap(({ dates }) => dates ?? []).reduce((a, b) => Math.max(a, b), 0);
        return inOrder(gathered, basisOf).pipe(map((rows) => ({ rows, isPartial, newestMs })));
      }),
    );
  });
}

/** Makes a few calls at a time, and emits their results in the order of the inputs. */
export const inOrder = <In, Out>(inputs: readonly In[], call: (input: In) => Observable<Out>): Observable<Out[]> =>
  from(inputs).pipe(
    mergeMap((input, at) => call(input).pipe(map((result) => ({ at, result }))), ROWS_AT_ONCE),
    toArray(),
    map((all) => all.sort((a, b) => a.at - b.at).map(({ result }) => result)),
  );

const isSessionAhead = (error: unknown): boolean => error instanceof TriptychError && error.code === 'STORE_SESSION_AHEAD';
