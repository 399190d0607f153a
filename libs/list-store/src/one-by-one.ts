/** `writeAll` and `clear` as a series of single writes, for stores that cannot write a batch at once. */
import { deserialize, serialize } from 'node:v8';
import { catchError, concat, concatMap, defer, EMPTY, expand, last, map, type Observable, of, tap, throwError } from 'rxjs';
import { type CallContext, type ErrorCode, type Item, type Operation, TriptychError } from '@app/contracts';
import { batchItems, pendingBatch, resumedState, UncertainBatch } from './batch.js';
import type {
  ClearReply,
  ClearRequest,
  ItemResult,
  ListStore,
  PendingWrite,
  RowReply,
  WriteAllReply,
  WriteAllRequest,
} from './list-store.js';
import { UncertainWrite } from './uncertain-write.js';

type Store = Pick<ListStore, 'write' | 'get' | 'list'>;

interface Progress {
  readonly steps: { readonly item: string; readonly operation: Operation; readonly writtenAtMs?: number | undefined }[];
  readonly done: { before: Item | null; after: Item | null; rejected?: [ErrorCode, string] }[];
  pending?: PendingWrite | undefined;
}

export function writeOneByOne(store: Store, request: WriteAllRequest, context: CallContext): Observable<WriteAllReply> {
  return defer(() => {
    batchItems(request);
    const { add = [], remove = [] } = request;
    const adds = add.map(({ item, value, writtenAtMs }) => ({ item, writtenAtMs, operation: { kind: 'add', value } as const }));
    const progress = progressOf(request) ?? { steps: [...remove.map(removal), ...adds], done: [] };
    return run(store, request, progress, context).pipe(
      map((reply) => {
        const results = progress.done.map(({ before, after, rejected }): ItemResult => {
          if (rejected !== undefined) return { result: 'rejected', error: new TriptychError(...rejected) };
          if (after !== null) return { result: before === null ? 'added' : 'present', item: after };
          return before === null ? { result: 'absent' } : { result: 'removed', item: before };
        });
        return { ...reply, results: [...results.slice(remove.length), ...results.slice(0, remove.length)] };
      }),
    );
  });
}

export function clearOneByOne(store: Store, request: ClearRequest, context: CallContext): Observable<ClearReply> {
  return defer(() => {
    const { table, row, seen } = request;
    const resumed = progressOf(request);
    const progress: Progress = resumed ?? { steps: [], done: [] };
    const page = (after?: Item) => store.list({ table, row, seen, level: 'QUORUM', limit: 500, after }, context);
    const listed$: Observable<unknown> = page().pipe(
      expand(({ items, more }) => (more ? page(items.at(-1)) : EMPTY)),
      tap(({ items }) => progress.steps.push(...items.map(({ item }) => removal(item)))),
      last(),
    );
    return (resumed === undefined ? listed$ : of(null)).pipe(
      concatMap(() => run(store, request, progress, context)),
      map((reply) => ({ ...reply, removed: progress.steps.length })),
    );
  });
}

const removal = (item: string) => ({ item, operation: { kind: 'remove' } as const });

function progressOf(request: ClearRequest): Progress | undefined {
  const state = resumedState(request);
  return state && (deserialize(state) as Progress);
}

function run(store: Store, request: ClearRequest, progress: Progress, context: CallContext): Observable<RowReply> {
  const { table, row, level, fallback } = request;
  let { seen } = request;
  const terms = () => ({ table, row, level, fallback, seen });
  const steps = progress.steps.slice(progress.done.length).map((step) =>
    defer(() => store.get({ ...terms(), items: [step.item] }, context)).pipe(
      concatMap(({ items: [before = null], achieved, seen: seenThen }) =>
        store.write({ ...terms(), ...step, pending: progress.pending }, context).pipe(
          tap(({ item }) => progress.done.push({ before, after: item })),
          catchError((error: unknown) => {
            if (!(error instanceof TriptychError && ['LIST_FULL', 'STORE_VALUE_TOO_LARGE'].includes(error.code))) throw error;
            progress.done.push({ before, after: null, rejected: [error.code, error.message] });
            return of({ achieved, seen: seenThen });
          }),
        ),
      ),
      tap((reply) => {
        seen = reply.seen;
        progress.pending = undefined;
      }),
    ),
  );
  const replies$: Observable<RowReply> = steps.length === 0 ? store.list({ ...terms(), limit: 1 }, context) : concat(...steps);
  return replies$.pipe(
    last(),
    map(({ achieved, seen: seenLast }) => ({ achieved, seen: seenLast })),
    catchError((error: unknown) => {
      if (error instanceof UncertainWrite) [progress.pending, seen] = [error.pending, error.seen ?? seen];
      if (!(error instanceof TriptychError) || (progress.pending === undefined && progress.done.length === 0)) throw error;
      const pending = pendingBatch(request, serialize(progress));
      return throwError(() => new UncertainBatch('STORE_WRITE_UNCERTAIN', error.message, error.details, pending, seen));
    }),
  );
}
