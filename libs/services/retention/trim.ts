/** The only code that removes items for a limit: it reads a whole row at a quorum, and evicts what that read found in excess (F36). */
import { catchError, concatMap, defer, EMPTY, expand, map, type Observable, of, toArray } from 'rxjs';
import type { CallContext, ConsistencyLevel, Item } from '@app/contracts';
import {
  LIST_PAGE_ITEMS,
  type ListReply,
  type ListStore,
  type ListStoreRequest,
  type Retention,
  type RowReply,
} from '@app/list-store';
import type { Clock } from '@app/time';
import type { AgreedTime } from './agreed-time.js';
import { byPlace, type ListLimits, withinLimits } from './limits.js';

export interface TrimPorts {
  readonly store: Pick<ListStore, 'list'>;
  readonly retention: Retention;
  readonly limits: ListLimits;
  readonly time: AgreedTime;
  readonly clock: Clock;
}

export interface Trimmed extends RowReply {
  /** The items within the limits, in list order. */
  readonly kept: readonly Item[];
  readonly excess: readonly Item[];
  /** Set if the eviction failed. */
  readonly failure?: unknown;
}

export const isBelowQuorum = (level: ConsistencyLevel | undefined): boolean =>
  level === 'ANY' || level === 'ONE' || level === 'TWO' || level === 'SESSION';

/** Fails like `ListStore.list`. If no quorum responds and the request accepts that, nothing is evicted. */
export function trim(
  { store, retention, limits, time, clock }: TrimPorts,
  request: ListStoreRequest,
  context: CallContext,
): Observable<Trimmed> {
  const { table, row } = request;
  const evict = (pages: readonly ListReply[], nowMs: number): Observable<Trimmed> => {
    // A concurrent move can show an item on two pages.
    const items = [...new Map(pages.flatMap((page) => page.items).map((one) => [one.item, one])).values()].sort(byPlace);
    const kept = new Set(withinLimits(items, limits, nowMs));
    const weak = pages.find(({ achieved }) => isBelowQuorum(achieved.level));
    const { achieved } = weak ?? pages[0]!;
    const read = {
      kept: [...kept],
      excess: items.filter((one) => !kept.has(one)),
      seen: pages.at(-1)!.seen,
      achieved: { ...achieved, fallback: achieved.fallback && request.fallback !== undefined },
    };
    if (kept.size === items.length || weak !== undefined) return of(read);
    // The caller needs time to finish, even if the eviction hangs.
    const until = { ...context, deadlineMs: (clock.monotonicMs() + context.deadlineMs) / 2 };
    return retention.evict({ table, row, items: read.excess, seen: pages[0]!.seen }, until).pipe(
      // The eviction's `seen` may lack writes that a later page has shown.
      concatMap((reply) =>
        pages.length === 1 ? of(reply) : store.list({ table, row, level: 'QUORUM', limit: 1, seen: reply.seen }, until),
      ),
      map(({ seen }) => ({ ...read, seen })),
      catchError((failure: unknown) => of({ ...read, failure })),
    );
  };
  // The time is taken first, so that a slow read does not expire an item that was refreshed during it.
  return time
    .now()
    .pipe(concatMap((nowMs) => readPages(store, request, context).pipe(concatMap((pages) => evict(pages, nowMs)))));
}

function readPages(
  store: TrimPorts['store'],
  { table, row, seen, level = 'QUORUM', fallback }: ListStoreRequest,
  context: CallContext,
): Observable<ListReply[]> {
  const levels = isBelowQuorum(level) ? ({ level: 'QUORUM', fallback: fallback ?? level } as const) : { level, fallback };
  const firstRequest = { table, row, seen, ...levels, limit: LIST_PAGE_ITEMS, whole: true, forLimits: true } as const;
  const next = (page: ListReply): Observable<ListReply> => {
    const last = page.items.at(-1);
    if (!page.more || last === undefined) return EMPTY;
    const after = { position: last.position, item: last.item };
    // Only a first page can be linearizable.
    const at = page.achieved.level === 'LINEARIZABLE' ? 'QUORUM' : page.achieved.level;
    return store.list(
      { ...firstRequest, after, seen: page.seen, level: at, ...(at === firstRequest.fallback && { fallback: undefined }) },
      context,
    );
  };
  return defer(() => store.list(firstRequest, context)).pipe(expand(next), toArray());
}
