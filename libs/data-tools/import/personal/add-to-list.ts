/**
 * Adds imported items to a list that its owner may be using. Unlike a migration, it never removes or moves an item, so an
 * interruption loses nothing, and repeating the import adds only what is still missing.
 */
import { type CallContext, type Item, ITEMS_AT_ONCE_MAX, type RowKey, TriptychError } from '@app/contracts';
import { chunksOf, type ListStore } from '@app/list-store';
import { writeUntilCertain } from '@app/migration';
import { catchError, concatMap, from, type Observable, throwError, toArray } from 'rxjs';

export interface Addition {
  readonly item: Item;
  /** The item that it must precede, or null to append it. */
  readonly before: string | null;
}

/** Places each new item before the next item of `wanted` that the list already has, so that both keep the order of `wanted`. */
export function additionsOf(wanted: readonly Item[], present: ReadonlySet<string>): Addition[] {
  const additions: Addition[] = [];
  let before: string | null = null;
  for (const item of wanted.toReversed()) {
    if (present.has(item.item)) before = item.item;
    else additions.push({ item, before });
  }
  return additions.reverse();
}

const hasNoPlace = (error: unknown): boolean =>
  error instanceof TriptychError && (error.code === 'NEIGHBOUR_NOT_FOUND' || error.code === 'POSITION_EXHAUSTED');

/** Emits once, when everything is written at QUORUM. Fails with the errors of the store. */
export function addToList(
  store: Pick<ListStore, 'write' | 'addAll'>,
  key: RowKey,
  additions: readonly Addition[],
  context: () => CallContext,
): Observable<unknown> {
  const request = { ...key, level: 'QUORUM' } as const;
  const append = (items: readonly Item[]): Observable<unknown> =>
    store.addAll({ ...request, items: items.map(({ item, value, writtenAtMs }) => ({ item, value, writtenAtMs })) }, context());
  const insert = (added: Item, before: string): Observable<unknown> => {
    const { item, value, writtenAtMs } = added;
    return writeUntilCertain(
      store,
      { ...request, item, writtenAtMs, operation: { kind: 'add', value, placement: { before } } },
      context,
    ).pipe(catchError((error: unknown) => (hasNoPlace(error) ? append([added]) : throwError(() => error))));
  };
  const writes = additions.flatMap(({ item, before }) => (before === null ? [] : [() => insert(item, before)]));
  const appended = additions.filter(({ before }) => before === null).map(({ item }) => item);
  for (const items of chunksOf(appended, ITEMS_AT_ONCE_MAX)) writes.push(() => append(items));
  return from(writes).pipe(
    concatMap((write) => write()),
    toArray(),
  );
}
