/**
 * A write has two steps. PREPARE computes a delta, and COMMIT applies it. Reads and PREPARE have no effect, so they can be
 * repeated on any replica. A write remains one operation across all retries:
 *
 *     PREPARE ──> delta ──> COMMIT(delta) at the same coordinator, then at any other, always with the same bytes
 *
 * Combining both steps would halve the round trips, but the combined call could not be retried safely. If no COMMIT can have
 * taken effect, a failed write reports a plain error. Otherwise, it reports an UncertainWrite that carries the delta.
 *
 * A request never prepares a second delta. A second delta would be a separate operation, which could arrive after a remove and
 * bring the item back (a 33-step counterexample in the model). The only exception is that a retry can start over if no replica
 * in any region has the write's basis, which is the state from which the delta was prepared (must-start-over.ts). While a region
 * is unreachable, the basis is not considered lost (G5).
 */
import { deferThen } from '@app/circuit';
import {
  type CallContext,
  type CommitReply,
  type CommitRequest,
  type ConsistencyLevel,
  type GetReply,
  type GetRequest,
  type Item,
  KEEP_DATE,
  type NodeId,
  type PrepareReply,
  type PrepareRequest,
  type RowReply,
  type RowRequest,
  TriptychError,
} from '@app/contracts';
import {
  type PendingWrite,
  retryAfterRemoval,
  sameOperation,
  UncertainWrite,
  SESSION_TOKEN_MAX_LENGTH,
  type WriteRequest,
} from '@app/list-store';
import { apartFromWrites, decodeDelta, decodeSeen, type Delta, encodeSeen, isEncodedSeen, seenStillAhead } from '@app/store';
import { catchError, map, type Observable, of } from 'rxjs';
import { uncertainFailure } from './attempt-failure.js';
import type { AttemptsFailed } from './attempt-run.js';
import { decoded } from './batch-run.js';
import { mustStartOver } from './must-start-over.js';
import { removedSince, withShortBasis } from './removed-since.js';
import { asItIs, type ReplicaCalls } from './replica-calls.js';

/** Like the port's WriteReply, but with every field of `achieved` present. */
export interface WriteReply extends RowReply {
  readonly item: Item | null;
}

export interface KnownWrite {
  readonly pending: PendingWrite;
  /** The session's `seen`, which records this write as having an unknown outcome. */
  readonly seen: Uint8Array | undefined;
  /** The coordinator and the level of the PREPARE, if this request made it. */
  readonly first?: NodeId;
  readonly level?: ConsistencyLevel;
  /** Set if PREPARE could not honor the session token. */
  readonly isTokenAhead?: boolean;
  /** 'sent-write' once a COMMIT may have had an effect. */
  effect: 'write' | 'sent-write';
}

/** @throws TriptychError REQUEST_INVALID if `pending` belongs to another item */
export function writeItem(calls: ReplicaCalls, request: WriteRequest, context: CallContext): Observable<WriteReply> {
  const { table, row, item, operation, pending, seen, level: asked, fallback } = request;
  const { writtenAtMs, writtenBeforeMs, refreshAtMs, isCopy } = request;
  if (pending !== undefined) requireSameItem(request);
  const isResumed = pending !== undefined && sameOperation(pending.operation, operation);
  let known: KnownWrite | null = isResumed ? { pending, seen, effect: 'sent-write' } : null;
  let isChecked = !isResumed || pending.basis === undefined;
  return calls.atLevels<WriteReply>({ level: asked, fallback, seen, isBasis: !isChecked }, context, (level, until) => {
    const rowRequest: RowRequest = { table, row, level, seen };
    const begin = (): Observable<WriteReply> => {
      const payload: PrepareRequest = {
        table,
        row,
        level,
        seen,
        item,
        operation,
        pending: pending?.delta,
        writtenAtMs,
        writtenBeforeMs,
        refreshAtMs,
        isCopy,
      };
      const prepare = () => calls.ask(calls.phases.prepare, payload, until, (value: PrepareReply, node) => ({ value, node }));
      return deferThen(prepare, ({ value, node }) => {
        if (value.delta === null) return of({ item: value.item, achieved: value.achieved, seen: value.seen });
        known = knownWrite(request, value, node);
        return commitDelta(calls, known, rowRequest, until);
      });
    };
    if (known === null) return begin();
    const earlier = known;
    // Skip the basis check at level ANY, because that level guarantees nothing and there may be no reachable replica to ask.
    if (isChecked || level === 'ANY') return commitDelta(calls, earlier, rowRequest, until);
    return deferThen(
      () => readBasis(calls, earlier, until),
      (reply) => {
        const deltas = (): Delta[] => [decoded('REQUEST_INVALID', 'the pending write', () => decodeDelta(earlier.pending.delta))];
        const resume = (): Observable<WriteReply> => {
          isChecked = true;
          return commitDelta(calls, earlier, rowRequest, until);
        };
        if (!mustStartOver(reply, deltas))
          return isEncodedSeen(earlier.pending.basis!)
            ? deferThen(() => rejectIfRemoved(calls, earlier, deltas(), rowRequest, until), resume)
            : resume();
        isChecked = true;
        known = null;
        calls.stats.begunAnew++;
        return begin();
      },
    );
  });
}

/** @throws TriptychError REQUEST_INVALID if `pending` belongs to another item */
export function requireSameItem({ table, row, item, pending }: WriteRequest): void {
  if (pending !== undefined && !(pending.table === table && pending.row === row && pending.item === item))
    throw new TriptychError('REQUEST_INVALID', 'the pending write belongs to another item');
}

/**
 * @param reply has a delta. A proposal needs no basis, because its retry never commits it anew.
 * @throws TriptychError STORE_TABLE_UNKNOWN if a node of 0.4.0 has taken KEEP_DATE for a refresh, which could undo a removal (F56)
 */
export function knownWrite(request: WriteRequest, reply: PrepareReply, node: NodeId): KnownWrite {
  const { table, row, item, operation, refreshAtMs } = request;
  const { delta, item: result, achieved, seen: seenThen, found } = reply;
  const keepsDate = refreshAtMs === KEEP_DATE && operation.kind === 'update';
  if (keepsDate && found === undefined && decodeDelta(delta!).version?.facet === 'cell')
    throw new TriptychError(
      'STORE_TABLE_UNKNOWN',
      'an update that keeps its date needs store nodes of a later release than 0.4.0',
    );
  const prepared: PendingWrite = { table, row, item, operation, delta: delta!, result };
  return {
    pending: achieved.versions > 0 && found === undefined ? { ...prepared, basis: seenThen } : prepared,
    seen: seenThen,
    first: node,
    level: achieved.level,
    isTokenAhead: achieved.tokenAhead,
    effect: 'write',
  };
}

/**
 * Reads the row to check whether the store still has the write's basis. Queries one replica first, and the others only if that
 * replica lacks the basis. If too few replicas respond, the write's outcome remains unknown.
 */
function readBasis(calls: ReplicaCalls, { pending, seen }: KnownWrite, context: CallContext): Observable<GetReply> {
  const { table, row, item, basis } = pending;
  const payload: GetRequest = { table, row, items: [item], level: 'ONE', seen: basis, isBasis: true };
  const answer = (reply: GetReply): GetReply => reply;
  const failure = (failed: AttemptsFailed): TriptychError => uncertainFailure(failed, pending, seen);
  return calls.run(calls.phases.get, payload, context, { effect: 'none', answer, failure });
}

/** Fails if the retry would bring back its item. If the check itself fails, the write's outcome remains unknown. */
function rejectIfRemoved(
  calls: ReplicaCalls,
  { pending, seen }: KnownWrite,
  deltas: readonly Delta[],
  rowRequest: RowRequest,
  context: CallContext,
): Observable<void> {
  const get = (request: GetRequest): Observable<GetReply> => calls.ask(calls.phases.get, request, context, asItIs<GetReply>);
  return removedSince(get, rowRequest, decodeSeen(pending.basis!), deltas, context).pipe(
    catchError((cause: unknown) => {
      if (!(cause instanceof TriptychError)) throw cause;
      const code = cause.code === 'STORE_READ_TIMEOUT' ? 'DEADLINE_EXCEEDED' : 'STORE_WRITE_UNCERTAIN';
      throw new UncertainWrite(code, cause.message, cause.details, pending, seen, { cause });
    }),
    map((removed) => {
      if (removed.length > 0) throw retryAfterRemoval(pending.item);
    }),
  );
}

/** @internal Sends the COMMIT. With `decree`, the reply has `isLost` if the proposal has lost its decree. */
export function commitDelta(
  calls: ReplicaCalls,
  known: KnownWrite,
  rowRequest: RowRequest,
  context: CallContext,
  decree?: CommitRequest['decree'],
): Observable<WriteReply & Pick<CommitReply, 'isLost'>> {
  const { pending, seen, first, effect, isTokenAhead = false } = known;
  const payload: CommitRequest = {
    table: rowRequest.table,
    row: rowRequest.row,
    level: rowRequest.level,
    seen: seenForCommit(seen ?? rowRequest.seen, rowRequest.level ?? known.level),
    delta: pending.delta,
    ...(decree && { decree }),
  };
  const answer = (reply: CommitReply): WriteReply => ({
    item: pending.result,
    achieved: isTokenAhead ? { ...reply.achieved, tokenAhead: true } : reply.achieved,
    seen: reply.seen,
    ...(reply.isLost && { isLost: true }),
  });
  const failure = (failed: AttemptsFailed): TriptychError => {
    if (!failed.uncertain) return calls.plain(failed, rowRequest);
    known.effect = 'sent-write';
    const kept = isTokenAhead ? encodeSeen(seenStillAhead(decodeSeen(rowRequest.seen!), decodeSeen(seen!))) : seen;
    return uncertainFailure(failed, first === undefined ? pending : withShortBasis(pending), kept);
  };
  return calls.run(
    decree ? calls.phases.commitDecree : calls.phases.commit,
    payload,
    context,
    { effect, answer, failure },
    first,
  );
}

/** Abridges a long context if the write may not reach a quorum, or if no session token could hold it anyway. */
function seenForCommit(seen: Uint8Array | undefined, level: ConsistencyLevel = 'ONE'): Uint8Array | undefined {
  const mayMissQuorum = level === 'ONE' || level === 'TWO' || level === 'ANY';
  if (seen === undefined || (seen.length < SESSION_TOKEN_MAX_LENGTH && !mayMissQuorum) || !isEncodedSeen(seen)) return seen;
  return encodeSeen(apartFromWrites(decoded('REQUEST_INVALID', 'the session state', () => decodeSeen(seen))));
}
