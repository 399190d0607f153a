/**
 * Finds candidates through a storage-attached index on the column `item`. Cassandra indexes a whole table, so the query also finds the
 * rows of other lists, which are skipped here. At LOCAL_QUORUM, its coordinator merges the matches of a quorum for each token range.
 */
import type { CallContext } from '@app/contracts';
import { type CandidatePage, foreignOwnersCursor, type IndexedItem, isRowOfList, type OwnerIndex } from '@app/list-store';
import type { Clock } from '@app/time';
import { concatMap, defer, map, type Observable, of } from 'rxjs';
import { readTimeout } from './at-levels.js';
import type { CqlLevel, Holder, Holders, Partitions } from './partitions.js';
import { within } from './within.js';

const TOKEN_MIN = -(2n ** 63n);
const TOKEN_COUNT = 2 ** 64;
const START: Holder = { token: TOKEN_MIN, row: '' };
/** A query reads at least this many rows, because most of them can belong to other lists. */
const ROWS_MIN = 100;
/** Tokens are evenly distributed, so an estimate reads only the first rows, and reports how far they reach. */
const SAMPLE_ROWS = 2_000;
const CURSOR = /^c\.(-?\d{1,19})\.(.+)$/;

export function cassandraOwnerIndex(partitions: Pick<Partitions, 'readHolders'>, clock: Clock): OwnerIndex {
  const read = ({ table, item }: IndexedItem, from: bigint, limit: number, consistency: CqlLevel, context: CallContext) =>
    defer(() => {
      const timeoutMs = context.deadlineMs - clock.monotonicMs();
      return partitions
        .readHolders({ table, item, from, limit }, { consistency, timeoutMs })
        .pipe(within(clock, timeoutMs, readTimeout));
    });

  /** Rows can share a token, so the read starts at the token of the last row, and skips the rows that earlier pages had. */
  const readAfter = (query: IndexedItem, last: Holder, limit: number, context: CallContext): Observable<Holders> =>
    read(query, last.token, limit + 1, 'LOCAL_QUORUM', context).pipe(
      concatMap(({ holders, hasMore }) => {
        const later = holders.filter(({ token, row }) => token > last.token || row > last.row);
        return hasMore && later.length === 0 ? readAfter(query, last, 2 * limit, context) : of({ holders: later, hasMore });
      }),
    );

  return {
    // An operator creates the index, so this only checks that it works.
    declare: (list, context) => read({ ...list, item: '-' }, TOKEN_MIN, 1, 'LOCAL_ONE', context).pipe(map(() => undefined)),
    candidates: ({ limit, after, ...query }, context) =>
      defer(() => readAfter(query, after === undefined ? START : holderIn(after), Math.max(limit, ROWS_MIN), context)).pipe(
        map(({ holders, hasMore }): CandidatePage => {
          const own = holders.filter(({ row }) => isRowOfList(query, row));
          const last = own.length > limit ? own[limit - 1] : hasMore ? holders.at(-1) : undefined;
          return { rows: own.slice(0, limit).map(({ row }) => row), ...(last && { next: `c.${last.token}.${last.row}` }) };
        }),
      ),
    estimate: (query, context) =>
      read(query, TOKEN_MIN, SAMPLE_ROWS, 'LOCAL_ONE', context).pipe(
        map(({ holders, hasMore }) => ({
          count: holders.filter(({ row }) => isRowOfList(query, row)).length,
          coverage: hasMore ? Number(holders.at(-1)!.token - TOKEN_MIN + 1n) / TOKEN_COUNT : 1,
        })),
      ),
  };
}

function holderIn(cursor: string): Holder {
  const [, token, row] = CURSOR.exec(cursor) ?? [];
  if (token === undefined || BigInt.asIntN(64, BigInt(token)) !== BigInt(token)) throw foreignOwnersCursor();
  return { token: BigInt(token), row: row! };
}
