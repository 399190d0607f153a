/**
 * `clear` for the built-in engine. The first read determines the basis: the set of dots that the clear may remove (row model, F5).
 * The row is then removed in pages, each as a batch of ordinary removals that are restricted to the basis. Even a late attempt can
 * therefore remove only what the first attempt saw, and a retry token needs only the basis instead of 10,000 deltas.
 *
 * With `within`, the caller supplies the basis instead.
 *
 * A restore does not change which versions belong to the basis, so a clear needs no basis check.
 */
import { catchError, concatMap, defer, EMPTY, expand, from, last, map, type Observable, of, tap, toArray } from 'rxjs';
import {
  type CallContext,
  type ConsistencyLevel,
  ITEMS_AT_ONCE_MAX,
  type ListReply,
  type ListRequest,
  type PrepareBatchReply,
  TriptychError,
} from '@app/contracts';
import { type ClearReply, type LimitedClearRequest, resumedState } from '@app/list-store';
import {
  CausalContext,
  type Delta,
  decodeSeen,
  deltasOf,
  type Dot,
  isEncodedSeen,
  listedWrites,
  mergeSeen,
  seenAfterAllAcknowledged,
  seenAfterLostClear,
  type SeenRow,
} from '@app/store';
import { type BatchCalls, BatchRun, decoded, inParts, readLevelOf } from './batch-run.js';
import { decodeBatchState, encodeBatchState } from './batch-state.js';
import { prepareBatch } from './prepare-batch.js';

/** A page whose items have been removed. */
interface ClearedPage {
  readonly page: ListReply;
  /** The row's context when the page was read. */
  readonly context: CausalContext;
  /** The dots of the page's removals. */
  readonly written: CausalContext;
  /** True if no item can have been moved since the first page of this pass was read. */
  readonly isUndisturbed: boolean;
}

export function clearRow(calls: BatchCalls, request: LimitedClearRequest, context: CallContext): Observable<ClearReply> {
  return defer(() => {
    const run = new BatchRun(calls, request, context);
    const bytes = resumedState(request);
    const { within } = request;
    let state = bytes && decoded('RETRY_TOKEN_INVALID', 'the retry token', () => decodeBatchState(bytes));
    run.fellBackTo = state?.readAtFallback;
    if (state !== undefined && within === undefined) run.seen = requiringBasis(run.seen, state.basis);
    return readPage(run, state === undefined ? { withTotal: true } : {}).pipe(
      concatMap((first) => {
        const basis = within === undefined ? run.seen : basisWithin(within, run.seen);
        state ??= { basis, readAtFallback: run.fellBackTo, itemCount: first.total!, batch: new Uint8Array(0) };
        return removeAll(run, first, withAbsentAdds(state.basis, run.seen), within === undefined ? state.itemCount : undefined);
      }),
      catchError((error: unknown) => {
        if (!run.isSent || state === undefined || !(error instanceof TriptychError)) throw error;
        throw run.uncertain(error, encodeBatchState(state), seenAfterLostClear(run.seen, state.basis));
      }),
    );
  });
}

/** Returns the writes recorded in any of the values. Only the writes that the row `now` lacks remain listed by item. */
function basisWithin(within: readonly Uint8Array[], now: SeenRow): SeenRow {
  const all = within.filter(isEncodedSeen).map((bytes) => decoded('REQUEST_INVALID', 'the limit', () => decodeSeen(bytes)));
  const listed = all.flatMap(listedWrites);
  const context = all.reduce((known, seen) => known.union(seen.context), CausalContext.of(listed.map(({ dot }) => dot)));
  return { ...now, context, pending: listed.filter(({ dot }) => !now.context.has(dot)), recent: undefined };
}

/** Makes a retry fetch the part of its basis that has not reached this region, or else report `tokenAhead` (G3). */
function requiringBasis(seen: SeenRow, basis: SeenRow): SeenRow {
  if (basis.region === undefined || seen.context.covers(basis.context)) return seen;
  const { context, isOnQuorum, region } = mergeSeen(seen, basis);
  return { ...seen, context, isOnQuorum, region };
}

/** A retry may reach a region that lacks the session's recent adds. No page shows them there, so they are removed by name (G4). */
function withAbsentAdds(basis: SeenRow, now: SeenRow): SeenRow {
  const absent = (basis.recent ?? []).filter(({ dot }) => basis.context.has(dot) && !now.context.has(dot));
  return { ...basis, pending: [...basis.pending, ...absent] };
}

/** @param itemCount the number of items in the basis, if it is known */
function removeAll(run: BatchRun, first: ListReply, basis: SeenRow, itemCount: number | undefined): Observable<ClearReply> {
  let removed = 0;
  // No page shows the session's adds with unknown outcomes (F14), or the updates that wait for any session's (F28).
  const unlisted = new Set(listedWrites(basis).map(({ item }) => item));
  const clearPage = (page: ListReply, isUndisturbed: boolean): Observable<ClearedPage> => {
    const { context } = run.seen;
    for (const item of page.hidden ?? []) unlisted.add(item);
    const items = page.items.map(({ item }) => item);
    return remove(run, items, basis).pipe(
      tap((deltas) => (removed += deltas.filter(({ supersedes }) => supersedes.some((dot) => context.has(dot))).length)),
      map((deltas) => ({ page, context, written: CausalContext.of(deltas.map(({ dot }) => dot)), isUndisturbed })),
    );
  };
  const next = (cleared: ClearedPage): Observable<ClearedPage> => {
    const { page, isUndisturbed } = cleared;
    const end = page.items.at(-1);
    if (page.more && end !== undefined)
      return readPage(run, { after: { position: end.position, item: end.item } }).pipe(
        concatMap((later) => clearPage(later, isUndisturbed && isUnmoved(cleared, later, run.seen.context))),
      );
    // A concurrent move may have taken an item to a page that was already read. In that case, repeat the pass.
    return isUndisturbed ? EMPTY : readPage(run, {}).pipe(concatMap((again) => clearPage(again, true)));
  };
  return clearPage(first, true).pipe(
    expand(next),
    last(),
    concatMap(() => from(inParts([...unlisted]))),
    concatMap((items) => remove(run, items, basis)),
    toArray(),
    map(() => {
      run.seen = seenAfterAllAcknowledged(run.seen, basis, 'clear');
      return { removed: itemCount ?? removed, ...run.reply() };
    }),
  );
}

/**
 * Returns true if no item can have moved between reading a page and reading the next one in the context `now`. A write changes the
 * item count by at most one. If N writes changed the count by N, they were therefore all adds of new items or all removals. Without
 * this rule, a clear could not finish while another device keeps adding items.
 */
function isUnmoved({ page, context, written }: ClearedPage, later: ListReply, now: CausalContext): boolean {
  if (now.equals(context.union(written))) return true;
  if (!written.isEmpty || page.total === undefined || later.total === undefined) return false;
  return now.covers(context) && Math.abs(later.total - page.total) === now.dotCount - context.dotCount;
}

/** Removes those versions of the items that are in the basis. Emits the committed deltas. */
function remove(run: BatchRun, items: readonly string[], basis: SeenRow): Observable<Delta[]> {
  if (items.length === 0) return of([]);
  const pending = listedWrites(basis);
  let removable = basis.context.union(CausalContext.of(pending.map(({ dot }) => dot)));
  // An update can arrive before its cell. That cell is older than the clear too, and must not remain without the update (F28).
  // Neither must the pending writes that an update is based on, or that a creation follows (F35).
  const includeCells = ({ updates = [] }: PrepareBatchReply): void => {
    const cells = updates.filter(({ dot }) => removable.has(dot as Dot)).map(({ cell }) => cell as Dot);
    removable = removable.union(CausalContext.of(cells));
  };
  return prepareBatch(run, { add: [], remove: items }, pending, includeCells).pipe(
    concatMap((prepared) => {
      const deltas = deltasOf(prepared)
        .map((delta) => ({ ...delta, supersedes: delta.supersedes.filter((dot) => removable.has(dot)) }))
        .filter(({ supersedes }) => supersedes.length > 0);
      return run.commit(deltas).pipe(map(() => deltas));
    }),
  );
}

function readPage(run: BatchRun, page: Pick<ListRequest, 'after' | 'withTotal'>): Observable<ListReply> {
  return run.read((rowRequest, until) =>
    run.calls.list(
      { ...rowRequest, ...page, level: readLevel(rowRequest.level, page), limit: ITEMS_AT_ONCE_MAX, withHidden: true },
      until,
    ),
  );
}

/** Only a first page can be LINEARIZABLE. */
function readLevel(level: ConsistencyLevel | undefined, { after }: Pick<ListRequest, 'after'>): ConsistencyLevel {
  return level === 'LINEARIZABLE' && after !== undefined ? 'QUORUM' : readLevelOf(level);
}
