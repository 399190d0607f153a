/** Computes `total` for a list reply that lacks it, by reading the whole row. */
import { EMPTY, expand, map, type Observable, of, reduce } from 'rxjs';
import { deferThen } from '@app/circuit';
import type { ListRequest } from '@app/contracts';
import type { ListReply, ListStoreRequest } from '@app/list-store';

const PAGE_ITEMS = 500;

/** Reads a page with `list`. If the request asks for `total` and the page lacks it, counts the items with further reads. */
export function listWithTotal<Reply extends ListReply>(
  list: (request: ListRequest & ListStoreRequest) => Observable<Reply>,
  request: ListRequest & ListStoreRequest,
): Observable<Reply> {
  if (request.withTotal === undefined) return list(request);
  const { table, row, after, before, where } = request;
  return deferThen(
    () => list(request),
    (reply) => {
      if (reply.total !== undefined) return of(reply);
      if ((after ?? before ?? where) === undefined && !reply.more) return of({ ...reply, total: reply.items.length });
      // Only a first page can be linearizable.
      const [level, fallback] = [request.level, request.fallback].map((asked) => (asked === 'LINEARIZABLE' ? 'QUORUM' : asked));
      const firstRequest = {
        table,
        row,
        level,
        fallback: fallback === level ? undefined : fallback,
        seen: reply.seen,
        limit: PAGE_ITEMS,
      };
      return list(firstRequest).pipe(
        expand(({ items, more }) => {
          const last = items.at(-1);
          return more && last !== undefined
            ? list({ ...firstRequest, after: { position: last.position, item: last.item } })
            : EMPTY;
        }),
        reduce((total, { items }) => total + items.length, 0),
        map((total) => ({ ...reply, total })),
      );
    },
  );
}
