/**
 * The store used during warm-up. Every call makes a real round trip to the store nodes, but only to read a row whose name is not
 * a valid id. No user can write such a row, so the warm-up never reads or changes user data, whichever engine is in use. The
 * store nodes warm up their own write path.
 */
import { map, type Observable, throwError } from 'rxjs';
import { type Item, type RowKey, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import type { Clock } from '@app/time';

const PAGE_LENGTH = 5;

export function rehearsalStore(store: Pick<ListStore, 'list' | 'get'>, clock: Pick<Clock, 'wallMs'>): ListStore {
  const unwritten = ({ row }: RowKey): RowKey => ({ table: 'favorites', row: `warm-up:${row}` });
  /** The most recently added items. Every `list` call returns them, so that responses have items to encode. */
  let items: readonly Item[] = [];
  return {
    write: (request, context) =>
      store.get({ ...unwritten(request), items: [request.item] }, context).pipe(
        map(({ achieved, seen }) => {
          const { operation } = request;
          if (operation.kind !== 'add') throw notRehearsed();
          const item: Item = { item: request.item, position: 'N', value: operation.value, writtenAtMs: clock.wallMs() };
          items = [...items.slice(1 - PAGE_LENGTH), item];
          return { item, achieved, seen };
        }),
      ),
    list: (request, context) =>
      store.list({ ...unwritten(request), limit: request.limit }, context).pipe(map((page) => ({ ...page, items }))),
    get: fail,
    writeAll: fail,
    clear: fail,
    addAll: fail,
    count: fail,
    watch: fail,
  };
}

const notRehearsed = (): TriptychError => new TriptychError('REQUEST_INVALID', 'the warm-up only adds and lists');
const fail = (): Observable<never> => throwError(notRehearsed);
