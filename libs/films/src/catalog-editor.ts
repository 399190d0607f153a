/**
 * Reads and changes a cluster's catalog through any `ListStore`. Editors take no lock. Each film is a single item, so concurrent
 * edits of different films all take effect, and if two edits change the same film, one version is kept in full.
 * If one edit removes a film while another stores it, the film may remain.
 */
import { catchError, concat, concatMap, defer, EMPTY, from, map, mergeMap, type Observable, of, reduce, tap } from 'rxjs';
import { type CallContext, TriptychError } from '@app/contracts';
import { chunksOf, type ListStore, type PendingBatch, UncertainBatch } from '@app/list-store';
import { ALL_FILMS, CATALOG_LOADED, FILM_STAMPS, newStamp, SHARDS } from './catalog-rows.js';
import { readFilms } from './film-catalog.js';
import type { Film } from './film.js';
import { type CatalogChanges, checkEdit, type EditPlan, planEdit, type RowWrite } from './plan-edit.js';
import { StoredCatalog } from './stored-catalog.js';

// These items of the row `loaded` decide whether `triptych start` loads the sample films.

/** Change this when the sample films change, so that clusters whose catalog nobody has edited load them again. */
export const SAMPLES_EDITION = 'samples-3';

/** Set by the first edit, or by a start without samples. It applies to every edition. */
const DECLINED = 'no-samples';

/** Any of these means that there is nothing to load. An earlier release loaded the same films as `movies-3`. */
const SAMPLES_SETTLED = [SAMPLES_EDITION, 'movies-3', DECLINED];

/** Includes the editions of earlier releases, which would otherwise load their samples after a rollback. */
const NO_SAMPLES = [DECLINED, 'movies-2', 'movies-3'];

const BATCH_FILMS = 200;
const ROWS_AT_ONCE = 8;
const ATTEMPTS_MAX = 3;

type EditedStore = Pick<ListStore, 'list' | 'get' | 'writeAll'>;
type Context = () => CallContext;

export interface CatalogEdit {
  /** Films to add or to replace entirely. New films are appended in this order, and existing films keep their place. */
  readonly put?: readonly Film[];
  /** The ids of films to remove, or `others` for every film that is not in `put`. */
  readonly remove?: readonly string[] | 'others';
  /** Validates the edit and reports its effect, but writes nothing. */
  readonly dryRun?: boolean;
  /** Reports the number of films that have been written or removed so far, and the total. */
  readonly onProgress?: (done: number, total: number) => void;
}

/**
 * Emits all films in catalog order, read at QUORUM. Cold. Errors: those of `ListStore.list`.
 * @param context returns the context of each call to the store
 */
export function readCatalog(store: Pick<ListStore, 'list'>, context: Context): Observable<Film[]> {
  return defer(() => copyOf(store, context).refresh()).pipe(map((films) => [...films.films()]));
}

/**
 * Applies an edit and emits its effect. From then on, the sample films are never loaded automatically. Cold; unsubscribing
 * interrupts the edit, and repeating it then completes it.
 *
 * Errors: REQUEST_INVALID (an invalid film, or an id that occurs twice) and LIST_FULL (more than CATALOG_FILMS_MAX films or
 * CATALOG_BYTES_MAX bytes), both before anything is written; and those of the store, after which part of the edit may be applied.
 * @param context returns the context of each call to the store, with a deadline of at most 10 seconds
 * @param copy a copy of the store's catalog, which saves reading all of it
 */
export function editCatalog(
  store: EditedStore,
  edit: CatalogEdit,
  context: Context,
  copy?: StoredCatalog,
): Observable<CatalogChanges> {
  return applyEdit(store, edit, context, copy, declineSampleFilms(store, context));
}

/** Puts the sample films into the catalog, like `editCatalog`. */
export function loadSampleFilms(
  store: EditedStore,
  edit: Omit<CatalogEdit, 'put'>,
  context: Context,
): Observable<CatalogChanges> {
  return defer(() => editCatalog(store, { ...edit, put: readFilms() }, context));
}

/**
 * Loads the sample films as `edit.put`, unless this edition has been loaded or the catalog has been edited, in which case it
 * emits null. The marker is written last, so an interrupted load resumes. Otherwise like `editCatalog`.
 */
export function offerSampleFilms(store: EditedStore, edit: CatalogEdit, context: Context): Observable<CatalogChanges | null> {
  return defer(() => store.get({ ...CATALOG_LOADED, items: SAMPLES_SETTLED, level: 'QUORUM' }, context())).pipe(
    concatMap(({ items }) =>
      items.some((marker) => marker !== null)
        ? of(null)
        : applyEdit(store, edit, context, undefined, EMPTY).pipe(
            concatMap((changes) => mark(store, [SAMPLES_EDITION], context).pipe(map(() => changes))),
          ),
    ),
  );
}

/** Prevents all releases from loading the sample films into this catalog automatically. Emits once. Errors: those of the store. */
export function declineSampleFilms(store: EditedStore, context: Context): Observable<void> {
  return mark(store, NO_SAMPLES, context);
}

const copyOf = (store: Pick<ListStore, 'list'>, context: Context): StoredCatalog =>
  new StoredCatalog(store, { context, fallsBack: false });

function applyEdit(
  store: EditedStore,
  { put = [], remove = [], dryRun, onProgress }: CatalogEdit,
  context: Context,
  sharedCopy: StoredCatalog | undefined,
  prelude$: Observable<void>,
): Observable<CatalogChanges> {
  return defer(() => {
    const edit = checkEdit(put, remove);
    sharedCopy?.invalidate([...edit.put.keys(), ...(remove === 'others' ? [] : remove)]);
    // One replica may lack a film, whose removal would then be acknowledged without being written.
    const planWith = (copy = copyOf(store, context)): Observable<EditPlan> =>
      copy.refresh().pipe(concatMap((films) => (copy.fellBackTo ? planWith() : of(planEdit(edit, films, copy)))));
    return planWith(sharedCopy);
  }).pipe(
    concatMap(({ changes, stages }) => {
      if (dryRun) return of(changes);
      const total = changes.added.length + changes.changed.length + changes.removed.length;
      let done = 0;
      const report = ({ row, add, remove: ids }: RowWrite): void => {
        if (SHARDS.includes(row)) onProgress?.((done += add.length + ids.length), total);
      };
      const groups = stages.flatMap((stage) => chunksOf(stage, ROWS_AT_ONCE));
      const writes$ = from(groups).pipe(concatMap((group) => writeRows(store, group, context).pipe(tap(report))));
      return concat(prelude$, writes$).pipe(reduce(() => changes, changes));
    }),
  );
}

/** Writes the rows in waves of one batch each, with a stamp before and after every wave. Emits each batch that it has written. */
function writeRows(store: EditedStore, writes: readonly RowWrite[], context: Context): Observable<RowWrite> {
  const batches = writes.map(({ row, add, remove }) => [
    ...chunksOf(add, BATCH_FILMS).map((part) => ({ row, add: part, remove: [] })),
    ...chunksOf(remove, BATCH_FILMS).map((part) => ({ row, add: [], remove: part })),
  ]);
  const waves = Array.from({ length: Math.max(...batches.map(({ length }) => length)) }, (_, at) =>
    batches.flatMap((ofRow): RowWrite | [] => ofRow[at] ?? []),
  );
  const stamp = (wave: readonly RowWrite[]): Observable<never> => {
    const rows = wave.map(({ row }) => row).filter((row) => row === ALL_FILMS || SHARDS.includes(row));
    if (rows.length === 0) return EMPTY;
    return defer(() => write(store, { row: FILM_STAMPS, add: rows.map(newStamp), remove: [] }, context)).pipe(
      concatMap(() => EMPTY),
    );
  };
  // A wave has no rows that the previous wave lacks, so the stamp after one wave is also the stamp before the next.
  return concat(
    stamp(waves[0] ?? []),
    from(waves).pipe(
      concatMap((wave) =>
        concat(from(wave).pipe(mergeMap((batch) => write(store, batch, context, stamp([batch])))), stamp(wave)),
      ),
    ),
  );
}

function mark(store: EditedStore, markers: readonly string[], context: Context): Observable<void> {
  const add = markers.map((item) => ({ item, value: new Uint8Array(0) }));
  return write(store, { row: CATALOG_LOADED, add, remove: [] }, context).pipe(map(() => {}));
}

/** Writes one batch at QUORUM. A retry resumes the same operations, so that a slow first attempt cannot undo a later edit. */
function write(
  store: EditedStore,
  batch: RowWrite,
  context: Context,
  beforeRetry$: Observable<never> = EMPTY,
): Observable<RowWrite> {
  const { row, add, remove } = batch;
  const attempt = (left: number, pending?: PendingBatch): Observable<RowWrite> =>
    defer(() => store.writeAll({ ...row, add, remove, pending, level: 'QUORUM' }, context())).pipe(
      map(({ results }) => {
        for (const outcome of results) if (outcome.result === 'rejected') throw outcome.error;
        return batch;
      }),
      catchError((error: unknown) => {
        if (left === 1 || !(error instanceof TriptychError) || error.about === 'request') throw error;
        return concat(beforeRetry$, attempt(left - 1, error instanceof UncertainBatch ? error.pending : pending));
      }),
    );
  return attempt(ATTEMPTS_MAX);
}
