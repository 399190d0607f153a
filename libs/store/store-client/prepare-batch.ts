/**
 * PREPARE for a batch. A node of an older release does not know the message, so the batch is then prepared item by item. The
 * deltas are the same, but the batch is slower, and its removals make no room for its adds.
 */
import {
  catchError,
  concat,
  concatMap,
  from,
  ignoreElements,
  map,
  mergeMap,
  type Observable,
  of,
  tap,
  throwError,
  toArray,
} from 'rxjs';
import {
  type Item,
  type PrepareBatchReply,
  type PrepareBatchRequest,
  type PrepareRequest,
  type RowRequest,
  TriptychError,
} from '@app/contracts';
import { batchItems } from '@app/list-store';
import { CausalContext, decodeBatch, decodeDelta, decodeSeen, mergeSeen, type PendingDot, type PreparedItem } from '@app/store';
import { type BatchRun, inParts } from './batch-run.js';
import { limitsUnsupported, requireLimits } from './knows-limits.js';

type Writes = Omit<PrepareBatchRequest, keyof RowRequest>;

/** Each single removal costs a quorum read, so several run at a time. */
const REMOVALS_AT_ONCE = 16;

/**
 * Has no effect on the row. Emits the adds and then the removals.
 * @param overridden writes of unknown outcome that the deltas must supersede, in addition to those of the session
 */
export function prepareBatch(
  run: BatchRun,
  writes: Writes,
  overridden: readonly PendingDot[],
  onReply?: (reply: PrepareBatchReply) => void,
): Observable<PreparedItem[]> {
  const names = batchItems(writes);
  const isRefresh = writes.refreshAtMs !== undefined;
  const { pending } = run.seen;
  const restoreSession = (): void => {
    const own = CausalContext.of(pending.map(({ dot }) => dot));
    run.seen = { ...run.seen, pending: run.seen.pending.filter(({ dot }) => own.has(dot)) };
  };
  run.seen = { ...run.seen, pending: [...pending, ...overridden] };
  return run
    .read((rowRequest, until) => run.calls.prepareBatch({ ...rowRequest, ...writes }, until))
    .pipe(
      tap(onReply),
      map((reply) => decodeBatch((isRefresh ? requireLimits(reply) : reply).batch, names)),
      catchError((error: unknown) => {
        if (error instanceof TriptychError && error.code === 'ROUTE_UNKNOWN')
          return isRefresh ? throwError(limitsUnsupported) : prepareEach(run, writes, names);
        throw error;
      }),
      tap({ next: restoreSession, error: restoreSession }),
    );
}

function prepareEach(run: BatchRun, { add, remove }: Writes, names: readonly string[]): Observable<PreparedItem[]> {
  const before = new Map<string, Item>();
  const prepared = new Map<string, PreparedItem>();
  const read = (items: string[]): Observable<unknown> =>
    run
      // Reads have no level ANY, and SESSION may read a single replica.
      .read(({ level, ...rowRequest }, until) =>
        run.calls.get({ ...rowRequest, items, level: level === 'ANY' ? 'ONE' : level === 'SESSION' ? 'QUORUM' : level }, until),
      )
      .pipe(tap((reply) => reply.items.forEach((found) => found && before.set(found.item, found))));
  const prepare = (write: Pick<PrepareRequest, 'item' | 'operation' | 'writtenAtMs'>): Observable<unknown> =>
    run
      .step((rowRequest, until) => run.calls.prepare({ ...rowRequest, ...write }, until))
      .pipe(
        map(({ delta, item, seen }): PreparedItem => {
          // The session's clock now follows this write, so the next add sorts after it, on any node.
          run.seen = mergeSeen(run.seen, decodeSeen(seen));
          return { outcome: outcomeOf(before.get(write.item), item, delta !== null), delta: delta && decodeDelta(delta) };
        }),
        catchError((error: unknown) => {
          if (!(error instanceof TriptychError && (error.code === 'LIST_FULL' || error.code === 'STORE_VALUE_TOO_LARGE')))
            throw error;
          return of<PreparedItem>({ outcome: { result: 'rejected', error }, delta: null });
        }),
        tap((result) => prepared.set(write.item, result)),
      );
  return concat(
    from(inParts(names)).pipe(concatMap(read)),
    from(remove).pipe(mergeMap((item) => prepare({ item, operation: { kind: 'remove' } }), REMOVALS_AT_ONCE)),
    from(add).pipe(
      concatMap(({ item, value, writtenAtMs }) => prepare({ item, writtenAtMs, operation: { kind: 'add', value } })),
    ),
  ).pipe(
    ignoreElements(),
    toArray(),
    map(() => names.map((item) => prepared.get(item)!)),
  );
}

function outcomeOf(before: Item | undefined, after: Item | null, isWritten: boolean): PreparedItem['outcome'] {
  if (after !== null) return { result: before === undefined && isWritten ? 'added' : 'present', item: after };
  return before === undefined ? { result: 'absent' } : { result: 'removed', item: before };
}
