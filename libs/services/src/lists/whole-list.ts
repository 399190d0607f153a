/**
 * Reads a whole list as the device client does. Pages are read at different times, so together they can miss an item that moves. A list
 * of several pages is therefore read again, until two consecutive reads agree.
 */
import { isDeepStrictEqual } from 'node:util';
import { concatMap, defer, EMPTY, expand, map, type Observable, of, toArray } from 'rxjs';
import type { CallContext } from '@app/contracts';
import { PAGE_MAX } from '../read-in-pages.js';
import type { ConsistencyOptions, PageEnd } from '../service.js';
import type { ListService, WholeList } from './list-service.js';

/** A list that keeps changing is read this many times. */
const READINGS_MAX = 4;

/** Cold; unsubscribing cancels the read. Fails like `page`. */
export function wholeList(
  list: Pick<ListService<unknown>, 'page'>,
  { user, level, fallback, seen: first }: ConsistencyOptions & { readonly user: string },
  context: CallContext,
): Observable<WholeList<unknown>> {
  const page = (seen: Uint8Array | undefined, after?: PageEnd) =>
    defer(() => list.page({ user, level, fallback, seen, limit: PAGE_MAX, ...(after && { after }) }, context));

  const read = (count: number, before?: WholeList<unknown>): Observable<WholeList<unknown>> =>
    page(before?.seen ?? first).pipe(
      expand(({ next, seen }) => (next === null ? EMPTY : page(seen, next))),
      toArray(),
      map((pages) => {
        const entries = pages.flatMap(({ items }) => items);
        // An item that has moved to a later page gets its later position.
        const latest = new Map(entries.map((entry) => [entry.item, entry]));
        const items = entries.filter((entry) => latest.get(entry.item) === entry);
        const { achieved } = pages.find((one) => one.achieved.fallback) ?? pages[0]!;
        const isFinal = pages.length === 1 || count === READINGS_MAX || isDeepStrictEqual(items, before?.items);
        return { isFinal, whole: { items, achieved, seen: pages.at(-1)!.seen } };
      }),
      concatMap(({ isFinal, whole }) => (isFinal ? of(whole) : read(count + 1, whole))),
    );
  return read(1);
}
