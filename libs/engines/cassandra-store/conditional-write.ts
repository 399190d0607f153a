/**
 * A conditional write on Cassandra decides first and commits afterwards, as on the built-in engine:
 *
 * 1. Read the item's decrees (decree-log.ts), and apply the last mutation if its writer may not have done so.
 * 2. Read the item, check the condition, and plan the mutation.
 * 3. Advance the row's head, so that a clear covers the mutation even before it is applied. Append the write to the history with
 *    a lightweight transaction, unless another write has come first. Then start again.
 * 4. Apply the mutation. Its stamp is higher than that of every earlier decree, so a late copy of those cannot replace it.
 *
 * A mutation that nobody has applied in time expires, and its write is **abandoned**. Some replicas may have it, so the next
 * conditional write rewrites the whole item with a higher stamp.
 *
 * The history tells a retry whether its write has won. In a keyspace without the table of decrees, only step 2 protects the write.
 */
import { type CallContext, LONGEST_WRITE_MS, TriptychError } from '@app/contracts';
import {
  conditionalLevels,
  conditionalWriteLost,
  conditionFailed,
  KeyedQueue,
  type PendingWrite,
  sameOperation,
  tooManyContenders,
  UncertainWrite,
  type WriteReply,
  type WriteRequest,
} from '@app/list-store';
import { catchError, concatMap, defer, map, type Observable, of, tap } from 'rxjs';
import { type AtLevel, type Levels, levelsOf, readTimeout } from './at-levels.js';
import type { ListTable } from './list-table.js';
import type { Coordinated, Mutation } from './partitions.js';
import { decodeSeen, encodeSeen } from './seen.js';
import type { DecreeLog, Decrees } from './decree-log.js';
import { within } from './within.js';
import { requireSameItem, writeItem } from './write-item.js';
import type { PlannedWrite } from './write-plan.js';
import { foreign, requireRecent, VERSION } from './write-record.js';
import type { WriteSteps } from './write-steps.js';

/** A write's claim to the decree after the write `after`, which is empty for the first decree. */
interface Claim {
  readonly after: string;
  readonly id: string;
  readonly stamp: number;
  readonly datacenter: string;
}

/** A retry can learn its outcome until this many further conditional writes of the item have succeeded. */
const HISTORY_MAX = 128;
/** Follows VERSION in the record of a claim. No kind in write-record.ts has this number. */
const CLAIM = 0xff;
/** Begins the id that follows an abandoned write in the history. */
const AFTER_ABANDONED = '?';
const FORGET_TIMEOUT_MS = 2_000;
/** Cassandra reports contention between transactions as a timeout. */
const REPLACE_ATTEMPTS = 4;

export class ConditionalWrites {
  readonly #queue: KeyedQueue;

  constructor(
    private readonly steps: WriteSteps,
    private readonly log: DecreeLog | undefined,
  ) {
    this.#queue = new KeyedQueue(steps.options.clock);
  }

  /** Also takes any write with `pending`, which may be a conditional one. Call it inside `defer`, because it can throw. */
  write(table: ListTable, asked: WriteRequest, context: CallContext): Observable<WriteReply> {
    const { item, operation, pending, condition } = asked;
    if (pending !== undefined) requireSameItem(asked, pending);
    const claim = pending && claimIn(pending);
    const isRetry = pending !== undefined && sameOperation(pending.operation, operation);
    if (claim && isRetry) return this.#retry({ ...asked, ...conditionalLevels(asked) }, claim, context);
    // Another write overrides a conditional one by its stamp.
    const overriding = claim ? { ...asked, pending: undefined, seen: seenWithPending(asked, claim.stamp) } : asked;
    if (condition === undefined) return writeItem(this.steps, table, overriding, context);
    const request = { ...overriding, ...conditionalLevels(asked) };
    if (isRetry) return writeItem(this.steps, table, request, context);
    const late = (): TriptychError => tooManyContenders(item);
    // The write must not succeed once others may take it for abandoned.
    const deadlineMs = Math.min(context.deadlineMs, this.steps.options.clock.monotonicMs() + LONGEST_WRITE_MS);
    const contend = (): Observable<WriteReply> => this.#contend(table, request, { ...context, deadlineMs });
    return this.#queue.take(nameOf(request), this.#leftMs(context), late, contend);
  }

  #contend(table: ListTable, request: WriteRequest, context: CallContext): Observable<WriteReply> {
    const { steps, log } = this;
    const check = (current: Parameters<NonNullable<WriteRequest['condition']>>[0]): void => {
      if (!request.condition!(current)) throw conditionFailed(request.item);
    };
    const decrees$ = log === undefined ? of(null) : this.#finishedDecrees(request, context).pipe(catchError(withoutTable));
    return decrees$.pipe(
      concatMap((decrees) => {
        if (decrees === null) return writeItem(steps, table, request, context, { check });
        const commit = (planned: PlannedWrite, levels: Levels, stamp: number): Observable<WriteReply | null> => {
          if (this.#leftMs(context) <= 0) throw tooManyContenders(request.item);
          // A write that changes nothing needs a decree too, so that no earlier write of unknown outcome can follow it.
          const own = planned.mutation ?? { stamp, head: { stamp, itemCount: null }, changes: [] };
          // An update or a move alone would leave the rest of the item to a late copy of the abandoned write. So would a `keep`
          // merge, because a set and the fields of an update both take precedence over a fallback (item-columns.ts).
          const whole = decrees.stamp !== null && planned.result;
          const mutation: Mutation = whole ? { ...own, changes: [{ kind: 'put', item: whole }] } : own;
          const claim = {
            after: decrees.history.at(-1) ?? '',
            id: this.#newId(decrees),
            stamp: mutation.stamp,
            datacenter: log!.datacenter,
          };
          const pending = { ...keyOf(request), operation: request.operation, delta: recordOf(claim), result: planned.result };
          const stored = { mutation: encodeMutation(mutation), stamp: mutation.head.stamp };
          const decided$ = this.#append(request, decrees, claim.id, stored, context).pipe(
            concatMap((history) => {
              if (!hasWon(claim, history)) return of(null);
              const head = { ...mutation.head, stamp: steps.stamps.next(mutation.head.stamp) };
              return steps.mutate(request, { ...mutation, head }, levels, context).pipe(
                tap(() => this.#forget(request, claim.id)),
                map((at) => this.#reply(request, planned.result, head.stamp, at)),
              );
            }),
            catchError((error: unknown) => this.#failUncertain(error, request, pending, claim)),
          );
          if (planned.mutation === null) return decided$;
          const advance = { stamp: stored.stamp, head: { stamp: stored.stamp, itemCount: null }, changes: [] };
          return this.#mutateBefore(request, advance, context).pipe(concatMap(() => decided$));
        };
        const overriding = decrees.stamp === null ? request : { ...request, seen: seenWithPending(request, decrees.stamp) };
        return writeItem(steps, table, overriding, context, { check, commit });
      }),
      concatMap((reply) => (reply === null ? this.#contend(table, request, context) : of(reply))),
    );
  }

  /** Reports what became of the write. Its condition was checked long ago, so a decree that is still open ends without it. */
  #retry(request: WriteRequest, claim: Claim, context: CallContext): Observable<WriteReply> {
    const { steps } = this;
    const pending = request.pending!;
    if (this.log === undefined) throw foreign();
    requireRecent(claim.stamp, steps.oldestRepeated());
    const isOpen = ({ history }: Decrees): boolean => (history.at(-1) ?? '') === claim.after;
    const closed$ = this.#finishedDecrees(request, context).pipe(
      concatMap((decrees) =>
        isOpen(decrees)
          ? this.#append(request, decrees, this.#newId(decrees), { mutation: null, stamp: decrees.stamp }, context).pipe(
              concatMap(() => this.#finishedDecrees(request, context)),
            )
          : of(decrees),
      ),
    );
    // Only its own datacenter can close a decree or apply its mutation. This one knows the outcome once that has arrived.
    const arrived$ = this.#inTime(context, (timeoutMs) => this.log!.read(nameOf(request), timeoutMs, claim.datacenter)).pipe(
      tap(({ history, mutation }) => {
        const at = history.indexOf(claim.after);
        const isOver =
          history.includes(claim.id) || (claim.after === '' ? history.length > 0 : at >= 0 && at < history.length - 1);
        if (!isOver || (history.at(-1) === claim.id && mutation !== null))
          throw new TriptychError('STORE_WRITE_UNCERTAIN', 'the conditional write began in another datacenter');
      }),
    );
    return (claim.datacenter === this.log.datacenter ? closed$ : arrived$).pipe(
      concatMap((decrees) => {
        if (isOpen(decrees)) throw readTimeout();
        if (!hasWon(claim, decrees.history)) throw conditionalWriteLost(request.item);
        if (isAbandoned(claim, decrees)) throw unknowable('the write was interrupted too long ago');
        return steps.read(request, [request.item], levelsOf(request), context);
      }),
      map((at) => this.#reply(request, pending.result, at.value.head.stamp, at)),
      catchError((error: unknown) => {
        if (error instanceof TriptychError && error.code === 'RETRY_TOKEN_INVALID') throw error;
        return this.#failUncertain(error, request, pending, claim);
      }),
    );
  }

  /** Emits the item's decrees once a quorum has the last mutation. They have a stamp only if it was abandoned instead. */
  #finishedDecrees(request: WriteRequest, context: CallContext): Observable<Decrees> {
    return this.#inTime(context, (timeoutMs) => this.log!.read(nameOf(request), timeoutMs)).pipe(
      concatMap((decrees) => {
        const mutation = decrees.mutation === null ? null : decodeMutation(decrees.mutation);
        if (mutation === null) return of(decrees);
        const head = { stamp: this.steps.stamps.next(mutation.head.stamp), itemCount: null };
        return this.#mutateBefore(request, { ...mutation, head }, context).pipe(
          tap(() => this.#forget(request, decrees.history.at(-1)!)),
          map(() => ({ ...decrees, stamp: null })),
        );
      }),
    );
  }

  /** Applies a mutation that precedes the write, so a failure does not make the write's own outcome unknown. */
  #mutateBefore(request: WriteRequest, mutation: Mutation, context: CallContext): Observable<unknown> {
    return this.steps.mutate(request, mutation, levelsOf({}), context).pipe(
      catchError((cause: unknown) => {
        if (!(cause instanceof TriptychError) || cause.applied === 'no') throw cause;
        throw new TriptychError('STORE_READ_TIMEOUT', cause.message, {}, { cause });
      }),
    );
  }

  /** Emits the history after the attempt. Repeating the transaction is safe, because the history shows an earlier success. */
  #append(
    request: WriteRequest,
    { history }: Decrees,
    id: string,
    stored: Omit<Decrees, 'history'>,
    context: CallContext,
  ): Observable<Decrees['history']> {
    const next = { history: [...history, id].slice(-HISTORY_MAX), ...stored };
    const attempt = (left: number): Observable<Decrees['history']> =>
      this.#inTime(context, (timeoutMs) => this.log!.replace(nameOf(request), history, next, timeoutMs)).pipe(
        catchError((error: unknown) => {
          if (left === 1 || (error as TriptychError).code !== 'STORE_WRITE_TIMEOUT') throw error;
          return attempt(left - 1);
        }),
      );
    return attempt(REPLACE_ATTEMPTS);
  }

  /** If this fails, the next writer merely applies the mutation again, or overrides it. */
  #forget(request: WriteRequest, id: string): void {
    this.log!.forget(nameOf(request), id, FORGET_TIMEOUT_MS).subscribe({ error: () => {} });
  }

  #reply(request: WriteRequest, item: WriteReply['item'], stamp: number, { value, ...at }: AtLevel<Coordinated>): WriteReply {
    const seen = decodeSeen(request.seen);
    return {
      item,
      achieved: this.steps.achieved(value, at),
      seen: encodeSeen({ stamp: Math.max(seen.stamp, stamp), pending: seen.pending }),
    };
  }

  #failUncertain(cause: unknown, request: WriteRequest, pending: PendingWrite, claim: Claim): never {
    if (!(cause instanceof TriptychError)) throw cause;
    this.steps.uncertainWrites++;
    const code = cause.code === 'DEADLINE_EXCEEDED' ? cause.code : 'STORE_WRITE_UNCERTAIN';
    throw new UncertainWrite(code, cause.message, cause.details, pending, seenWithPending(request, claim.stamp), { cause });
  }

  #inTime<T>(context: CallContext, call: (timeoutMs: number) => Observable<T>): Observable<T> {
    return defer(() => {
      const timeoutMs = this.#leftMs(context);
      if (timeoutMs <= 0) throw readTimeout();
      return call(timeoutMs).pipe(within(this.steps.options.clock, timeoutMs, readTimeout));
    });
  }

  #newId({ stamp }: Decrees): string {
    return (stamp === null ? '' : AFTER_ABANDONED) + Buffer.from(this.steps.options.random.bytes(9)).toString('base64url');
  }

  #leftMs({ deadlineMs }: CallContext): number {
    return deadlineMs - this.steps.options.clock.monotonicMs();
  }
}

const keyOf = ({ table, row, item }: WriteRequest): Pick<PendingWrite, 'table' | 'row' | 'item'> => ({ table, row, item });

const nameOf = ({ table, row, item }: WriteRequest): string => `${table}\0${row}\0${item}`;

/**
 * @param history of a time when the claimed decree was over
 * @throws TriptychError RETRY_TOKEN_INVALID if the history no longer reaches back to that decree
 */
function hasWon({ after, id }: Claim, history: Decrees['history']): boolean {
  if (history.includes(id)) return true;
  if (history.includes(after) || history.length < HISTORY_MAX) return false;
  throw unknowable('too many writes have followed');
}

/** @param claim one that has won */
const isAbandoned = ({ id }: Claim, { history, stamp }: Decrees): boolean =>
  history[history.indexOf(id) + 1]?.startsWith(AFTER_ABANDONED) ?? stamp !== null;

const unknowable = (reason: string): TriptychError =>
  new TriptychError('RETRY_TOKEN_INVALID', `${reason}: read the list to see whether this write took effect`);

function withoutTable(error: unknown): Observable<null> {
  if ((error as TriptychError).code !== 'STORE_TABLE_UNKNOWN' || !(error as Error).message.includes('decrees')) throw error;
  return of(null);
}

function seenWithPending(request: WriteRequest, stamp: number): Uint8Array {
  const seen = decodeSeen(request.seen);
  return encodeSeen({ ...seen, pending: Math.max(seen.pending, stamp) });
}

const recordOf = ({ after, id, stamp, datacenter }: Claim): Uint8Array =>
  Buffer.concat([Uint8Array.of(VERSION, CLAIM), Buffer.from(`${after} ${id} ${stamp} ${datacenter}`)]);

/** Returns null for the record of any other write. */
function claimIn({ delta }: PendingWrite): Claim | null {
  if (delta[0] !== VERSION || delta[1] !== CLAIM) return null;
  const [after = '', id = '', stamp, ...datacenter] = Buffer.from(delta.subarray(2)).toString().split(' ');
  if (!Number.isSafeInteger(Number(stamp))) throw foreign();
  return { after, id, stamp: Number(stamp), datacenter: datacenter.join(' ') };
}

/** The only bytes in a mutation are the values of its items. */
function encodeMutation(mutation: Mutation): string {
  return JSON.stringify(mutation, function (this: Record<string, unknown>, key, value: unknown) {
    return key === 'value' ? Buffer.from(this[key] as Uint8Array).toString('base64') : value;
  });
}

const decodeMutation = (text: string): Mutation =>
  JSON.parse(text, (key, value: unknown) => (key === 'value' ? Buffer.from(value as string, 'base64') : value)) as Mutation;
