/**
 * Reads a whole list for one request, in list order. The reads run one after another in the request's session, so each is at least
 * as recent as the one before. Together they are not a snapshot: an item that moves in the meantime can be missed or repeated.
 */
import { concatMap, defer, EMPTY, expand, map, type Observable, of, range } from 'rxjs';
import { pause } from '@app/circuit';
import { type RowKey, TriptychError } from '@app/contracts';
import type { Achieved } from '@app/list-store';
import type { ConsistencyOptions, PageReply, PageRequest } from '@app/services';
import type { Clock } from '@app/time';
import type { RequestScope } from '../request/request-scope.js';

const PART_ITEMS = 500;
/** A full list takes about 20 reads. The limit stops a custom service that pages forever. */
const READS_MAX = 100;

export interface Scan<T> {
  readonly row: RowKey;
  readonly page: (request: PageRequest) => Observable<PageReply<T>>;
  /** See `PageRequest.anchor`. */
  readonly anchor: PageRequest['anchor'];
  /** Whether the scan continues an earlier request, and therefore cannot be linearizable. */
  readonly hasCursor: boolean;
}

/**
 * Emits parts of at most 500 items, and lets other requests run between them. The scope reports the weakest consistency of all
 * reads. Cold. Errors: those of `page`; LEVEL_NOT_ALLOWED if `linearizable` takes several reads and has no fallback; and
 * REQUEST_INVALID if the list is too long.
 */
export function scanList<T>(scan: Scan<T>, scope: RequestScope, clock: Clock): Observable<PageReply<T>> {
  const { row, page, anchor, hasCursor } = scan;
  return defer(() => {
    const { level, fallback } = scope.consistencyOf('read', row);
    let weakest: Achieved | undefined;
    const read = (after: PageRequest['after']): Observable<PageReply<T>> => {
      const isFirst = after === undefined && !hasCursor;
      const levels = isFirst ? {} : levelsOfLaterRead({ level, fallback });
      return page({ limit: PART_ITEMS, whole: true, ...(after && { after }), ...(anchor && { anchor }), ...levels }).pipe(
        map((reply) => {
          const achieved = !isFirst && level === 'LINEARIZABLE' ? { ...reply.achieved, fallback: true } : reply.achieved;
          if (scope.isDirect) scope.achieved = weakest = weakest === undefined ? achieved : weakerOf(weakest, achieved);
          return reply;
        }),
      );
    };
    return read(undefined).pipe(
      expand(({ next }, index) => {
        if (next === null) return EMPTY;
        if (index + 1 >= READS_MAX) throw new TriptychError('REQUEST_INVALID', 'the list is too long to sort or filter');
        return read(next);
      }),
      concatMap((reply) => inParts(reply, clock)),
    );
  });
}

/** @throws LEVEL_NOT_ALLOWED */
function levelsOfLaterRead({ level, fallback }: ConsistencyOptions): ConsistencyOptions {
  if (level !== 'LINEARIZABLE') return fallback === 'LINEARIZABLE' ? { level } : {};
  if (fallback !== undefined && fallback !== 'LINEARIZABLE') return { level: fallback };
  throw new TriptychError(
    'LEVEL_NOT_ALLOWED',
    'this page takes several reads, so it cannot be linearizable; use quorum, or name a fallback level',
    { level },
  );
}

function weakerOf(earlier: Achieved, later: Achieved): Achieved {
  return {
    ...(later.fallback && !earlier.fallback ? later : earlier),
    ...(later.tokenAhead === true || earlier.tokenAhead === true ? { tokenAhead: true } : {}),
    ...(later.sloppy === true || earlier.sloppy === true ? { sloppy: true } : {}),
  };
}

/** Splits the reply of a store that returned the whole list at once. */
function inParts<T>(reply: PageReply<T>, clock: Clock): Observable<PageReply<T>> {
  const { items } = reply;
  if (items.length <= PART_ITEMS) return of(reply);
  return range(0, Math.ceil(items.length / PART_ITEMS)).pipe(
    concatMap((at) =>
      pause(clock, 0).pipe(map(() => ({ ...reply, items: items.slice(at * PART_ITEMS, (at + 1) * PART_ITEMS) }))),
    ),
  );
}
