/** Reads and changes a cluster's catalog through any `ListStore`. */
import { concatMap, defer, EMPTY, expand, from, map, type Observable, of, reduce, toArray } from 'rxjs';
import { type CallContext, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { ALL_FILMS } from './catalog-rows.js';
import { readFilms } from './film-catalog.js';
import { checkFilm, type Film } from './film.js';

export const CATALOG_FILMS_MAX = 200_000;

export interface CatalogEdit {
  /** Films to add or to replace whole. New films are appended in this order, and existing films keep their place. */
  readonly put?: readonly Film[];
  /** The ids of films to remove, or `others` for every film that is not in `put`. */
  readonly remove?: readonly string[] | 'others';
  /** Validates the edit and reports its effect, but writes nothing. */
  readonly dryRun?: boolean;
  /** Reports the number of films that have been written or removed, out of all that must be. */
  readonly onProgress?: (done: number, total: number) => void;
}

/** The effect of an edit, as film ids. */
export interface CatalogChanges {
  readonly added: readonly string[];
  readonly changed: readonly string[];
  readonly unchanged: readonly string[];
  readonly removed: readonly string[];
  /** The ids in `remove` that were not in the catalog. */
  readonly absent: readonly string[];
  /** Number of films in the catalog after the edit. */
  readonly total: number;
}

/**
 * Emits all films in catalog order, read at QUORUM. Cold. Errors: those of `ListStore.list`.
 * @param context returns the context, and thus the deadline, of each call to the store
 */
export function readCatalog(store: ListStore, context: () => CallContext): Observable<Film[]> {
  const page = (after?: { position: string; item: string }) =>
    store.list({ ...ALL_FILMS, limit: 500, after, level: 'QUORUM' }, context());
  return defer(page).pipe(
    expand(({ more, items }) => (more ? page({ position: items.at(-1)!.position, item: items.at(-1)!.item }) : EMPTY)),
    concatMap(({ items }) => items.map(({ value }) => JSON.parse(Buffer.from(value).toString()) as Film)),
    toArray(),
  );
}

/**
 * Applies an edit and emits its effect. Cold; unsubscribing interrupts the edit, and repeating it then completes it.
 * Errors: REQUEST_INVALID (an invalid film, or an id that occurs twice) and LIST_FULL (more than CATALOG_FILMS_MAX films), both
 * before anything is written; and those of the store.
 */
export function editCatalog(store: ListStore, edit: CatalogEdit, context: () => CallContext): Observable<CatalogChanges> {
  return readCatalog(store, context).pipe(
    concatMap((films) => {
      const stored = new Map(films.map((film) => [film.id, JSON.stringify(film)]));
      const put = new Map(
        (edit.put ?? []).map((input) => {
          const { film, problems } = checkFilm(input);
          if (film === undefined)
            throw new TriptychError('REQUEST_INVALID', `film ${input.id}: ${problems[0]!.field} ${problems[0]!.message}`);
          return [film.id, JSON.stringify(film)];
        }),
      );
      const ids = [...put.keys()];
      const remove = edit.remove === 'others' ? [...stored.keys()].filter((id) => !put.has(id)) : (edit.remove ?? []);
      const added = ids.filter((id) => !stored.has(id));
      const changed = ids.filter((id) => stored.has(id) && stored.get(id) !== put.get(id));
      const removed = remove.filter((id) => stored.has(id));
      const total = stored.size + added.length - removed.length;
      if (total > CATALOG_FILMS_MAX)
        throw new TriptychError('LIST_FULL', `the catalog would have ${total} films, but the limit is ${CATALOG_FILMS_MAX}`);
      const unchanged = ids.filter((id) => stored.get(id) === put.get(id));
      const changes = { added, changed, unchanged, removed, absent: remove.filter((id) => !stored.has(id)), total };
      if (edit.dryRun) return of(changes);
      const writes = [...removed, ...added, ...changed];
      return from(writes).pipe(
        concatMap((item) => {
          const operation = put.has(item)
            ? ({ kind: 'add', value: Buffer.from(put.get(item)!) } as const)
            : ({ kind: 'remove' } as const);
          return store.write({ ...ALL_FILMS, item, operation, level: 'QUORUM' }, context());
        }),
        map((_, at) => edit.onProgress?.(at + 1, writes.length)),
        reduce(() => changes, changes),
      );
    }),
  );
}

/** Puts the sample films into the catalog, like `editCatalog`. */
export function loadSampleFilms(
  store: ListStore,
  edit: Omit<CatalogEdit, 'put'>,
  context: () => CallContext,
): Observable<CatalogChanges> {
  return defer(() => editCatalog(store, { ...edit, put: readFilms() }, context));
}
