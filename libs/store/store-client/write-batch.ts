/**
 * `writeAll` for the built-in engine. Every item is prepared before the first COMMIT is sent, and from then on the deltas never
 * change. A retry commits the same deltas, so each item remains one operation (row model, "One operation, many attempts").
 *
 * As with a single write, a retry can start over if the store has lost the batch's basis (must-start-over.ts).
 */
import { catchError, concatMap, defer, map, type Observable } from 'rxjs';
import { type CallContext, TriptychError } from '@app/contracts';
import {
  batchItems,
  requireValues,
  resumedState,
  retryAfterRemoval,
  type WriteAllReply,
  type WriteAllRequest,
} from '@app/list-store';
import {
  decodeBatch,
  type Delta,
  deltasOf,
  encodeBatch,
  encodeSeen,
  type PreparedItem,
  seenAfterAllAcknowledged,
  seenAfterLostBatch,
} from '@app/store';
import { type BatchCalls, BatchRun, decoded } from './batch-run.js';
import { type BatchState, decodeBatchState, encodeBatchState } from './batch-state.js';
import { mustStartOver } from './must-start-over.js';
import { prepareBatch } from './prepare-batch.js';
import { removedSince } from './removed-since.js';

interface KnownBatch extends Pick<BatchState, 'basis' | 'readAtFallback'> {
  readonly items: readonly PreparedItem[];
}

export function writeBatch(calls: BatchCalls, request: WriteAllRequest, context: CallContext): Observable<WriteAllReply> {
  return defer(() => {
    const { add = [], remove = [], refreshAtMs, isCopy } = request;
    const names = batchItems(request);
    const run = new BatchRun(calls, request, context);
    const earlier = resumedBatch(request, names);
    let known = earlier;
    const begin = (): Observable<KnownBatch> => {
      requireValues(request);
      const overridden = deltasOf(earlier?.items ?? []).map(({ item, dot }) => ({ item, dot }));
      const writes = { add, remove, ...(refreshAtMs !== undefined && { refreshAtMs }), ...(isCopy && { isCopy }) };
      return prepareBatch(run, writes, overridden).pipe(
        map((items) => (known = { items, basis: { ...run.seen, pending: [] }, readAtFallback: run.fellBackTo })),
      );
    };
    const resume = (batch: KnownBatch): Observable<KnownBatch> =>
      checkBasis(run, batch, names[0]!).pipe(
        concatMap((startsOver) => {
          if (startsOver) calls.count('begunAnew');
          else run.fellBackTo = batch.readAtFallback;
          // The session may come from another region, and the commits below give it writes of this one.
          if (!startsOver) run.seen = { ...run.seen, region: undefined };
          return startsOver ? begin() : withoutRemoved(run, batch);
        }),
      );
    return (earlier === undefined ? begin() : resume(earlier)).pipe(
      concatMap(({ items, basis }) =>
        run.commit(deltasOf(items)).pipe(
          map(() => {
            // Only a resumed batch has a marker. A new batch that wrote nothing can share its basis with an earlier, unfinished
            // batch.
            if (known === earlier) run.seen = seenAfterAllAcknowledged(run.seen, basis, 'batch');
            return { results: items.map(({ outcome }) => outcome), ...run.reply() };
          }),
        ),
      ),
      catchError((error: unknown) => {
        if (!run.isSent || known === undefined || !(error instanceof TriptychError)) throw error;
        const state = encodeBatchState({ ...known, itemCount: 0, batch: encodeBatch(known.items) });
        // The session recorded a resumed batch when it first failed, and may have overridden some of its items since.
        throw run.uncertain(
          error,
          state,
          known === earlier ? run.seen : seenAfterLostBatch(run.seen, run.unacknowledged, known.basis),
        );
      }),
    );
  });
}

function resumedBatch(request: WriteAllRequest, names: readonly string[]): KnownBatch | undefined {
  const bytes = resumedState(request);
  if (bytes === undefined) return undefined;
  return decoded('RETRY_TOKEN_INVALID', 'the retry token', () => {
    const { basis, readAtFallback, batch } = decodeBatchState(bytes);
    return { basis, readAtFallback, items: decodeBatch(batch, names) };
  });
}

/** Rejects the adds that would bring back an item. The retry token keeps them, so each retry decides again. */
function withoutRemoved({ calls, request, context }: BatchRun, batch: KnownBatch): Observable<KnownBatch> {
  const found = batch.items.filter(({ outcome }) => outcome.result === 'present');
  return removedSince(calls.get, request, batch.basis, deltasOf(found), context).pipe(
    map((removed) => ({
      ...batch,
      items: batch.items.map((one): PreparedItem =>
        one.delta !== null && removed.includes(one.delta)
          ? { outcome: { result: 'rejected', error: retryAfterRemoval(one.delta.item) }, delta: null }
          : one,
      ),
    })),
  );
}

/** Emits whether the batch must start over. Queries one replica first, and the others only if that replica lacks the basis. */
function checkBasis(
  { calls, request: { table, row }, context }: BatchRun,
  { basis, items }: KnownBatch,
  item: string,
): Observable<boolean> {
  const deltas = (): (Delta | null)[] => items.filter(({ outcome }) => outcome.result !== 'rejected').map(({ delta }) => delta);
  return calls
    .get({ table, row, items: [item], level: 'ONE', seen: encodeSeen(basis), isBasis: true }, context)
    .pipe(map((reply) => mustStartOver(reply, deltas)));
}
