/**
 * One attempt at a batch or a clear: a series of calls to the replicas of one row. The run carries the session from each call to
 * the next, and tracks whether anything may have been written.
 *
 * Each call gets the full timeout at the requested level. Once a call has used the fallback level, later calls start at that level.
 */
import { concat, concatMap, defer, from, last, type Observable, tap } from 'rxjs';
import {
  type Achieved,
  type CommitAllReply,
  type CommitAllRequest,
  type ConsistencyLevel,
  type GetReply,
  type GetRequest,
  ITEMS_AT_ONCE_MAX,
  type ListReply,
  type ListRequest,
  type PrepareBatchReply,
  type PrepareBatchRequest,
  type RowReply,
  type RowRequest,
  TriptychError,
  type CallContext,
  type NodeId,
} from '@app/contracts';
import { chunksOf, type ClearRequest, pendingBatch, UncertainBatch } from '@app/list-store';
import {
  apartFromWrites,
  decodeSeen,
  type Delta,
  encodeDelta,
  encodeSeen,
  NOTHING_SEEN,
  replicasRequired,
  seenAfterWrites,
  type SeenRow,
  seenStillAhead,
} from '@app/store';
import type { LevelOptions } from './replica-calls.js';

type Call<Request, Reply> = (request: Request, context: CallContext) => Observable<Reply>;

/** The calls that a batch needs, each with failover between the replicas. */
export interface BatchCalls {
  readonly list: Call<ListRequest, ListReply>;
  readonly get: Call<GetRequest, GetReply>;
  readonly prepareBatch: Call<PrepareBatchRequest, PrepareBatchReply>;
  /** @param isSent whether any part of the batch may already have been applied */
  readonly commitAll: (
    request: CommitAllRequest,
    context: CallContext,
    isSent: boolean,
    first?: NodeId,
  ) => Observable<CommitAllReply>;
  /** Tries `ask` at the level, and then at the fallback. */
  readonly atLevels: <T extends { readonly achieved: Achieved }>(
    options: LevelOptions,
    context: CallContext,
    ask: (level: ConsistencyLevel | undefined, context: CallContext) => Observable<T>,
  ) => Observable<T>;
  readonly count: (what: 'uncertainWrites' | 'begunAnew') => void;
}

export class BatchRun {
  seen: SeenRow;
  /** Whether this attempt or an earlier one may have changed the row. */
  isSent: boolean;
  /** The fallback level, once any step of the batch has used it. */
  fellBackTo: ConsistencyLevel | undefined;
  /** The deltas that are prepared but not acknowledged. */
  unacknowledged: readonly Delta[] = [];
  #achieved: Achieved | undefined;
  #isTokenAhead = false;

  /** @throws TriptychError REQUEST_INVALID if the session state is malformed */
  constructor(
    readonly calls: BatchCalls,
    readonly request: ClearRequest,
    readonly context: CallContext,
  ) {
    const { seen, pending } = request;
    this.seen = seen === undefined ? NOTHING_SEEN : decoded('REQUEST_INVALID', 'the session state', () => decodeSeen(seen));
    this.isSent = pending !== undefined;
  }

  /** Makes one call at the run's level, with its session. */
  step<T extends { readonly achieved: Achieved }>(ask: Call<RowRequest, T>): Observable<T> {
    return defer(() => {
      const { table, row, level, fallback } = this.request;
      const { fellBackTo } = this;
      const seen = encodeSeen(this.seen);
      const options = fellBackTo ? { level: fellBackTo, seen } : { level, fallback, seen };
      return this.calls.atLevels(options, this.context, (at, until) => ask({ table, row, level: at, seen }, until));
    }).pipe(
      tap(({ achieved }) => {
        this.#achieved = achieved;
        this.#isTokenAhead ||= achieved.tokenAhead;
        if (achieved.fallback) this.fellBackTo = this.request.fallback;
      }),
    );
  }

  /** Like `step`, for a call that reads the row and so advances the session. */
  read<T extends RowReply>(ask: Call<RowRequest, T>): Observable<T> {
    return this.step(ask).pipe(tap(({ seen }) => (this.seen = decodeSeen(seen))));
  }

  /** Commits the deltas in order, in messages of a size that nodes of every release accept. */
  commit(deltas: readonly Delta[]): Observable<unknown> {
    const commitSome = (some: readonly Delta[]): Observable<unknown> => {
      const bytes = some.map((delta) => encodeDelta(delta));
      const send = ({ table, row, level }: RowRequest, until: CallContext): Observable<CommitAllReply> =>
        this.calls
          // A batch does not use substitute nodes for unreachable replicas, so ANY needs one replica.
          .commitAll(
            { table, row, level: level === 'ANY' ? 'ONE' : level, deltas: bytes },
            until,
            this.isSent,
            this.#achieved?.node,
          )
          .pipe(tap({ error: (error: TriptychError) => (this.isSent ||= error.applied === 'unknown') }));
      return this.step(send).pipe(
        tap(({ achieved: { level, replicationFactor: copies } }) => {
          this.isSent = true;
          this.unacknowledged = this.unacknowledged.slice(some.length);
          const isOnQuorum = replicasRequired(level, copies) >= replicasRequired('QUORUM', copies);
          this.seen = seenAfterWrites(isOnQuorum ? this.seen : apartFromWrites(this.seen), some, isOnQuorum);
        }),
      );
    };
    this.unacknowledged = deltas;
    return concat([null], from(inParts(deltas)).pipe(concatMap(commitSome))).pipe(last());
  }

  /** Returns the common fields of the reply. The run must have made at least one call. */
  reply(): RowReply {
    const achieved = { ...this.#achieved!, fallback: this.fellBackTo !== undefined, tokenAhead: this.#isTokenAhead };
    return { achieved, seen: encodeSeen(this.seen) };
  }

  /**
   * Returns the error for a run that may have changed the row.
   * @param seen the session with the unknown outcome recorded
   */
  uncertain(cause: TriptychError, state: Uint8Array, seen: SeenRow): UncertainBatch {
    const { request } = this;
    this.calls.count('uncertainWrites');
    const isLate = cause.code === 'DEADLINE_EXCEEDED' || cause.code === 'STORE_READ_TIMEOUT';
    const isOutsideSession = request.pending !== undefined && request.seen === undefined;
    const kept = this.#isTokenAhead && request.seen !== undefined ? seenStillAhead(decodeSeen(request.seen), seen) : seen;
    return new UncertainBatch(
      isLate ? 'DEADLINE_EXCEEDED' : 'STORE_WRITE_UNCERTAIN',
      cause.applied === 'unknown' ? cause.message : `the batch is incomplete: ${cause.message}`,
      cause.details,
      pendingBatch(request, state),
      isOutsideSession ? undefined : encodeSeen(kept),
      { cause },
    );
  }
}

/** Returns the level of a read on behalf of a write. SESSION, which may be the table's default, can read a single replica. */
export const readLevelOf = (level: ConsistencyLevel = 'SESSION'): ConsistencyLevel =>
  level === 'SESSION' ? 'QUORUM' : level === 'ANY' ? 'ONE' : level;

/** Splits a list into parts of at most ITEMS_AT_ONCE_MAX entries. */
export const inParts = <T>(all: readonly T[]): T[][] => chunksOf(all, ITEMS_AT_ONCE_MAX);

/** Reports undecodable bytes from the caller as a caller error, rather than as a corrupt record. */
export function decoded<T>(code: 'REQUEST_INVALID' | 'RETRY_TOKEN_INVALID', what: string, decode: () => T): T {
  try {
    return decode();
  } catch (cause) {
    throw new TriptychError(code, `${what} cannot be decoded`, {}, { cause });
  }
}
