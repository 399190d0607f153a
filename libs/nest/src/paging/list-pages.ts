/**
 * Serves the pages of a user's list, with `ids`, `sort`, `order` and `total`. An unfiltered page in list order, forwards or
 * backwards, is one read. Any other page scans the list, because the store has no index by date or title, and because `total`
 * counts all matches of a filter.
 */
import { Inject, Injectable, Optional } from '@nestjs/common';
import { catchError, concatMap, defer, last, map, type Observable, of } from 'rxjs';
import { deferMap } from '@app/circuit';
import { type RowKey, TriptychError } from '@app/contracts';
import type { SealSecret } from '@app/list-store';
import type { LookupReply, PageEnd, PageReply, PageRequest } from '@app/services';
import type { Clock } from '@app/time';
import { FairUse } from '../access/fair-use.js';
import { openFor, ownerOf } from '../access/owners.js';
import { SECRETS } from '../configuration/gateway-options.js';
import type { ItemDetails } from '../lists/list-routes.js';
import { openCursor, sealCursor } from '../request/cursor.js';
import type { RowPage } from '../request/pages.js';
import type { RequestContext } from '../request/request-context.js';
import { CLOCK } from '../tokens.js';
import { type ListOrder, type SortKey, TITLE_KEY_LENGTH, trimmedTitle } from './list-order.js';
import type { ListQuery } from './list-query.js';
import { PageSelection } from './page-selection.js';
import { scanList } from './scan-list.js';

/** A user's list, whose entries are `T` in the service and `V` in the response. */
export interface ListSource<T, V> {
  readonly row: RowKey;
  /** Whether `page` applies a filter. */
  readonly isFiltered?: boolean;
  readonly page: (request: PageRequest) => Observable<PageReply<T>>;
  readonly lookup: (ids: readonly string[]) => Observable<LookupReply<T>>;
  readonly idOf: (entry: T) => string;
  /** Returns the date for `sort=added`: ISO 8601, UTC, with milliseconds. */
  readonly dateOf: (entry: T) => string;
  readonly viewOf: (entry: T) => V;
  /** Required for `sort=title`. */
  readonly details?: ItemDetails | undefined;
}

export interface CountedPage<T> extends RowPage<T> {
  /** Null if the number is not known. */
  readonly total: number | null;
}

/** The rate limit cost of each additional part of a scan. The default burst is enough to page through a full list. */
const REQUESTS_PER_PART = 0.5;

interface Wanted extends ListOrder {
  readonly limit: number;
  readonly after: SortKey | undefined;
}

interface Found<T> {
  readonly items: readonly T[];
  readonly next: PageEnd | SortKey | null;
  readonly total?: number | undefined;
}

/** A custom service, or one from an earlier release, does not report the positions that a scan needs for its cursor. */
class PositionsUnknown extends TriptychError {
  constructor() {
    super('REQUEST_INVALID', 'order: the service of this list does not support descending order by position');
  }
}

@Injectable()
export class ListPages {
  constructor(
    @Inject(SECRETS) private readonly secrets: readonly SealSecret[],
    @Inject(CLOCK) private readonly clock: Clock,
    @Optional() @Inject(FairUse) private readonly fairUse?: FairUse,
  ) {}

  /**
   * Reads one page. Cold; unsubscribing cancels the read. Errors: those of the source, CURSOR_INVALID, REQUEST_INVALID,
   * LEVEL_NOT_ALLOWED (see `scanList`), and SERVICE_UNREACHABLE or DEADLINE_EXCEEDED if titles are needed but not available.
   */
  read<T, V>(source: ListSource<T, V>, query: ListQuery, context: RequestContext): Observable<CountedPage<V>> {
    const { ids, cursor, limit, sort = 'position', order = 'asc' } = query;
    const { row, viewOf } = source;
    const { secrets } = this;
    return deferMap(
      () => {
        if (ids !== undefined) return byIds(source, ids, query);
        const open = (owner: string): SortKey => ({ value: null, ...openCursor(cursor!, row, owner, secrets, { sort, order }) });
        const after = cursor === undefined ? undefined : openFor(context.scope.owners(), open);
        return this.#find(source, { sort, order, limit, after }, context);
      },
      ({ items, next, total = null }) => ({
        items: items.map(viewOf),
        nextCursor: next && sealCursor(next, row, ownerOf(context.principal), secrets, { sort, order }),
        total,
      }),
    );
  }

  #find<T>(source: ListSource<T, unknown>, wanted: Wanted, context: RequestContext): Observable<Found<T>> {
    const { sort, order, limit } = wanted;
    const after = wanted.after && placeOf(wanted.after);
    if (sort === 'title') return this.#byTitle(source, wanted, context);
    if (sort === 'added') return this.#scan(source, wanted, source.dateOf, context);
    if (order === 'asc' && source.isFiltered !== true) return source.page({ limit, after, withTotal: true });
    const scan$ = this.#scan(source, wanted, () => null, context);
    if (order === 'desc') {
      if (source.isFiltered === true) return scan$;
      const page$ = source.page({ limit, after, withTotal: true, descending: true });
      return page$.pipe(concatMap((reply) => (reply.descending ? of(reply) : scan$)));
    }
    // Without a scan, a filtered page is still available. It may be short, and its total may be unknown.
    const single$ = defer(() => source.page({ limit, after })).pipe(
      map(({ items, next, total }) => ({ items, next, total: after === undefined && next === null ? items.length : total })),
    );
    if (context.scope.consistencyOf('read', source.row).level === 'LINEARIZABLE') return single$;
    return scan$.pipe(
      catchError((error: unknown) => {
        if (error instanceof PositionsUnknown) return single$;
        throw error;
      }),
    );
  }

  #byTitle<T>(source: ListSource<T, unknown>, wanted: Wanted, context: RequestContext): Observable<Found<T>> {
    return source.details!.titles(context).pipe(
      concatMap((wholeTitleOf) => {
        const isTrimmed = wanted.after === undefined || wanted.after.isTrimmed === true;
        const titleOf = (entry: T): string | null => {
          const title = wholeTitleOf(source.idOf(entry))?.slice(0, TITLE_KEY_LENGTH) ?? null;
          return isTrimmed && title !== null ? trimmedTitle(title) : title;
        };
        return this.#scan(source, wanted, titleOf, context).pipe(
          map((found) => (isTrimmed && found.next !== null ? { ...found, next: { ...found.next, isTrimmed } } : found)),
        );
      }),
    );
  }

  #scan<T>(
    { row, page, idOf }: ListSource<T, unknown>,
    wanted: Wanted,
    valueOf: (entry: T) => SortKey['value'],
    { scope, principal }: RequestContext,
  ): Observable<Found<T>> {
    const { sort, limit, after } = wanted;
    const keyed = (entry: T) => {
      const { position = '' } = sort === 'title' ? {} : (entry as { readonly position?: string });
      if (position === '' && sort === 'position') throw new PositionsUnknown();
      return { value: valueOf(entry), position, item: idOf(entry), entry };
    };
    const anchor = after === undefined || after.position === '' ? undefined : placeOf(after);
    return defer(() => {
      const selection = new PageSelection<T>(wanted, limit, after);
      return scanList({ row, page, anchor, hasCursor: after !== undefined }, scope, this.clock).pipe(
        map(({ items, translated }, part) => {
          selection.add(items.map(keyed), translated);
          if (part === 0) return;
          scope.isHeavy = true;
          this.fairUse?.chargeUser(principal, REQUESTS_PER_PART);
        }),
        last(),
        map(() => selection.result()),
      );
    });
  }
}

const placeOf = ({ position, item }: SortKey): PageEnd => ({ position, item });

/** @throws REQUEST_INVALID */
function byIds<T>(source: ListSource<T, unknown>, ids: readonly string[], query: ListQuery): Observable<Found<T>> {
  if (source.isFiltered === true || (query.cursor ?? query.sort ?? query.order) !== undefined)
    throw new TriptychError('REQUEST_INVALID', 'ids cannot be combined with cursor, sort, order or a filter');
  return source.lookup([...new Set(ids)]).pipe(
    map(({ found }) => {
      const items = found.filter((entry): entry is T => entry !== null && entry !== undefined);
      return { items, next: null, total: items.length };
    }),
  );
}
