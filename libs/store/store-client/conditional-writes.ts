/**
 * The client's part in a conditional write (libs/store/src/node/conditions/README.md):
 *
 *     PREPARE ──> the item, and a delta for the next decree ──> check the condition ──> COMMIT ──> won, or lost: start again
 *
 * A delta that has lost its decree can never take effect, so preparing another one does not create a second operation. The writes
 * of one process wait for each other, so that a decree has at most one contender from each process.
 */
import { catchError, concatMap, defer, type Observable, of } from 'rxjs';
import {
  type CallContext,
  type ConsistencyLevel,
  conditionalDeadlineMs,
  type GetReply,
  type Item,
  type NodeId,
  type PrepareReply,
  type PrepareRequest,
  TriptychError,
} from '@app/contracts';
import {
  conditionalLevels,
  conditionalWriteLost,
  conditionFailed,
  KeyedQueue,
  sameOperation,
  tooManyContenders,
  type WriteRequest,
} from '@app/list-store';
import { decodeDelta, decodeProposal, type Dot, isProposal, laneOf } from '@app/store';
import { BoundedCache, type Clock } from '@app/time';
import { decoded } from './batch-run.js';
import { asItIs, type ReplicaCalls } from './replica-calls.js';
import { commitDelta, type KnownWrite, knownWrite, requireSameItem, writeItem, type WriteReply } from './write-item.js';

const SPARE_DOTS = { maxBytes: 512 * 1024, maxEntries: 2_000, hasOwnKeys: true };
const DOT_BYTES = 80;

export class ConditionalWrites {
  readonly #queue: KeyedQueue;
  /**
   * For each lane, the dot of the last delta that is known to have no effect. The next PREPARE reuses it. Otherwise, every lost
   * race would leave a gap in the context of a hot row for good (F55).
   */
  readonly #spareDots = new BoundedCache<string, Dot>(SPARE_DOTS);

  constructor(
    private readonly calls: ReplicaCalls,
    private readonly clock: Clock,
  ) {
    this.#queue = new KeyedQueue(clock);
  }

  /** Also takes any write with `pending`, which may be a conditional one. Call it inside `defer`, because it throws if the request is invalid. */
  write(asked: WriteRequest, caller: CallContext): Observable<WriteReply> {
    const { table, row, item, operation, pending, condition } = asked;
    requireSameItem(asked);
    const isRetry = pending !== undefined && sameOperation(pending.operation, operation);
    const isPendingConditional = pending !== undefined && isProposal(pending.delta);
    if (isRetry && isPendingConditional) return this.#retry(asked, caller);
    // Another write overrides a conditional one as it does any other (F14).
    const unwrapped =
      isPendingConditional && decoded('REQUEST_INVALID', 'the pending write', () => decodeProposal(pending.delta));
    const overriding = unwrapped ? { ...asked, pending: { ...pending, delta: unwrapped.delta } } : asked;
    if (condition === undefined) return writeItem(this.calls, overriding, caller);
    const request = { ...overriding, ...conditionalLevels(asked) };
    if (isRetry) return writeItem(this.calls, request, caller);
    const nowMs = this.clock.monotonicMs();
    const context = { ...caller, deadlineMs: conditionalDeadlineMs(nowMs, caller.deadlineMs) };
    const lane = `${table}\0${row}\0${laneOf(item)}`;
    const late = (): TriptychError => tooManyContenders(item);
    return this.#queue.take(lane, context.deadlineMs - nowMs, late, () => this.#contend(request, condition, lane, context));
  }

  #contend(
    request: WriteRequest,
    condition: (current: Item | null) => boolean,
    lane: string,
    context: CallContext,
  ): Observable<WriteReply> {
    const { calls } = this;
    const { table, row, item, operation, seen, writtenAtMs, writtenBeforeMs, refreshAtMs, forLimits } = request;
    const require = (current: Item | null): void => {
      if (!condition(current)) throw conditionFailed(item);
    };
    // Kept for the fallback level, which must commit the same delta.
    let known: KnownWrite | null = null;

    const spare = (proposal: Uint8Array): void =>
      this.#spareDots.set(lane, decodeDelta(decodeProposal(proposal).delta).dot, DOT_BYTES);

    const prepare = (level: ConsistencyLevel | undefined, until: CallContext): Observable<[PrepareReply, NodeId]> => {
      const spareDot = this.#spareDots.get(lane);
      this.#spareDots.delete(lane);
      const payload: PrepareRequest = {
        ...{ table, row, level, seen, item, operation, writtenAtMs, writtenBeforeMs, refreshAtMs },
        pending: request.pending?.delta,
        condition: { spareDot, forLimits, needsItem: !condition(null) || undefined },
      };
      return calls
        .ask(calls.phases.prepare, payload, until, (reply: PrepareReply, node): [PrepareReply, NodeId] => [reply, node])
        .pipe(
          catchError((error: unknown) => {
            if (spareDot !== undefined) this.#spareDots.set(lane, spareDot, DOT_BYTES);
            // Both errors show that the item is absent.
            if (
              error instanceof TriptychError &&
              ['ITEM_NOT_FOUND', 'LIST_FULL'].includes(error.code) &&
              !error.details['maxBytes']
            )
              require(null);
            throw error;
          }),
        );
    };

    const commit = (write: KnownWrite, level: ConsistencyLevel | undefined, until: CallContext): Observable<WriteReply> => {
      const decree = isProposal(write.pending.delta) ? 'take' : undefined;
      return commitDelta(calls, write, { table, row, level, seen }, until, decree).pipe(
        concatMap((reply) => {
          if (!reply.isLost) return of(reply);
          spare(write.pending.delta);
          known = null;
          if (this.clock.monotonicMs() >= until.deadlineMs) throw tooManyContenders(item);
          return begin(level, until);
        }),
      );
    };

    const begin = (level: ConsistencyLevel | undefined, until: CallContext): Observable<WriteReply> =>
      prepare(level, until).pipe(
        concatMap(([reply, node]) => {
          const { found, delta, item: result, achieved, seen: seenThen } = reply;
          const proceed = (): Observable<WriteReply> =>
            delta === null
              ? of({ item: result, achieved, seen: seenThen })
              : commit((known = knownWrite(request, reply, node)), level, until);
          if (found === undefined) {
            // The cluster has not activated conditional writes, or the node runs 0.4.0. The check is then a separate step.
            const read = { table, row, level, seen, items: [item], ...(forLimits && { forLimits }) };
            const read$ = calls.ask(calls.phases.get, read, until, asItIs<GetReply>);
            return read$.pipe(concatMap(({ items }) => (require(items[0] ?? null), proceed())));
          }
          if (condition(found.item)) return proceed();
          spare(delta!);
          throw conditionFailed(item);
        }),
      );

    return calls.atLevels(request, context, (level, until) =>
      defer(() => (known === null ? begin(level, until) : commit(known, level, until))),
    );
  }

  /** Reports what became of the write. Its condition was checked long ago, so a decree that is still open ends without it. */
  #retry(request: WriteRequest, context: CallContext): Observable<WriteReply> {
    const { table, row, item, seen } = request;
    const known: KnownWrite = { pending: request.pending!, seen, effect: 'sent-write' };
    return this.calls.atLevels({ ...conditionalLevels(request), seen }, context, (level, until) =>
      commitDelta(this.calls, known, { table, row, level, seen }, until, 'close').pipe(
        concatMap((reply) => {
          if (reply.isLost) throw conditionalWriteLost(item);
          return of(reply);
        }),
      ),
    );
  }
}
