/**
 * Finds the list whose items a changed declaration would leave behind. A list's kind, its `shared` option and its stored name are
 * part of its rows' keys, so a declaration that changes any of them names a new, empty list.
 */
import { catchError, concatMap, EMPTY, filter, first, forkJoin, from, map, type Observable, of } from 'rxjs';
import { LIST_DECLARATIONS, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { declarationItem, fullNameOf } from './list-directory.js';
import { listsInUse } from './list-registry.js';
import type { NextContext } from './read-row.js';
import type { StoredList } from './subjects.js';

/**
 * Emits null if the list is in use already, or replaces no list that is. Reads only what an application's credential allows. Needs a
 * quorum only for a new list. Fails with the errors of a read.
 * @param declaredAs the name of a declaration without `storedAs`, which may have had one before
 */
export function replacedList(
  store: Pick<ListStore, 'list' | 'get'>,
  list: StoredList,
  declaredAs: string | null,
  context: NextContext,
): Observable<StoredList | null> {
  const isOwn = (other: StoredList): boolean => fullNameOf(other) === fullNameOf(list);
  const ifSameName = (other: StoredList): Observable<StoredList> => {
    if (other.name === list.name) return of(other);
    if (declaredAs === null) return EMPTY;
    return store
      .get({ ...LIST_DECLARATIONS, items: [declarationItem({ ...other, declaredAs })], level: 'QUORUM' }, context())
      .pipe(
        filter(({ items }) => items[0] !== null),
        map(() => other),
        catchError((error: unknown) => {
          if (error instanceof TriptychError && error.code === 'ACCESS_DENIED') return EMPTY;
          throw error;
        }),
      );
  };
  const amongAll = (): Observable<StoredList | null> =>
    forkJoin([listsInUse(store, false, 'QUORUM', context), listsInUse(store, true, 'QUORUM', context)]).pipe(
      map((lists) => lists.flat()),
      concatMap((lists) => from(lists.some(isOwn) ? [] : lists)),
      concatMap(ifSameName),
      first(null, null),
    );
  return listsInUse(store, list.isShared, 'ONE', context).pipe(concatMap((lists) => (lists.some(isOwn) ? of(null) : amongAll())));
}
