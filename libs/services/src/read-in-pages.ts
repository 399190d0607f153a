/** Reads a list that may span several pages. */
import { map, mergeMap, type Observable, of } from 'rxjs';
import type { PageReply, PageRequest } from './service.js';

export const PAGE_MAX = 500;

/** Emits the first `limit` items, which may be Infinity, or an error of `page`. Cold; unsubscribing cancels the read. */
export function readInPages<T>(
  limit: number,
  page: (request: Pick<PageRequest, 'limit' | 'after'>) => Observable<PageReply<T>>,
  after?: PageRequest['after'],
): Observable<readonly T[]> {
  return page({ limit: Math.min(limit, PAGE_MAX), ...(after && { after }) }).pipe(
    mergeMap(({ items, next }) => {
      const left = limit - items.length;
      return next === null || left <= 0 ? of(items) : readInPages(left, page, next).pipe(map((rest) => [...items, ...rest]));
    }),
  );
}
