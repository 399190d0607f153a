/**
 * Implements ListStore on Apache Cassandra, by mapping lists to timestamped cells. cells.ts explains heads and stamps.
 *
 * A write reads its item and the row's head at quorum, plans the change (plan-write.ts), and applies the change as one mutation.
 * The mutation's timestamp is higher than any timestamp that was read, so the mutation wins regardless of clock skew. A retried
 * mutation keeps its timestamp, so it is idempotent. Lightweight transactions would order concurrent writes, but they need four
 * times the round trips and fail more often during an outage.
 */
import {
  type AddAllRequest,
  type CallContext,
  type ConsistencyLevel,
  type CountRequest,
  FILM_TABLES,
  type GetRequest,
  type ListRequest,
  type RowKey,
  SHARED_TABLE,
  TriptychError,
  type WatchRequest,
} from '@app/contracts';
import {
  type Achieved,
  type AddAllReply,
  type GetReply,
  type ItemCount,
  type ListReply,
  type ListStore,
  type ListStoreRequest,
  type PendingWrite,
  type RowEvent,
  sameOperation,
  type TableScan,
  type TableScanReply,
  type TableScanRequest,
  UncertainWrite,
  type WriteReply,
  type WriteRequest,
  type ClearReply,
  type ClearRequest,
  type WriteAllReply,
  type WriteAllRequest,
  batchItems,
  pendingBatch,
  resumedState,
  type RowReply,
  UncertainBatch,
} from '@app/list-store';
import type { Clock, Random } from '@app/time';
import { catchError, concatMap, defer, map, type Observable, of, throwError } from 'rxjs';
import { afterReading, type AtLevel, atLevels, type Levels, levelsOf, readTimeout } from './at-levels.js';
import { batchRecord, clearRecord, repeatedBatch, repeatedClear } from './batch-record.js';
import type { CellCall, Coordinated, Cells, Mutation, RowCells } from './cells.js';
import { itemsByName } from './items-by-name.js';
import { cqlLevelOf } from './levels.js';
import type { ListTable } from './list-table.js';
import { requireDistinct, requireValidPage } from './page.js';
import { planBatch, planClear, type PlannedBatch, type PlannedClear } from './plan-batch.js';
import { needsPlaces, planAddAll, planWrite, type PlannedWrite, timeAfter, type WriteInputs } from './plan-write.js';
import { writerMark } from './position.js';
import { readCovering } from './read-covering.js';
import { readPage } from './read-page.js';
import { decodeSeen, encodeSeen, type Seen } from './seen.js';
import { scanTable } from './scan-table.js';
import { Stamps } from './stamps.js';
import { KeyedQueue } from './keyed-queue.js';
import { type WatchPolicy, defaultWatchPolicy, RowWatches } from './watch-row.js';
import { within } from './within.js';
import { recordedStamp, recordOf, repeatedMutation } from './write-record.js';

export interface CassandraListStoreOptions {
  readonly cells: Cells;
  readonly clock: Clock;
  readonly random: Random;
  /** Default: FILM_TABLES. */
  readonly tables?: readonly ListTable[];
  /** Returns the number of replicas of each list, or null if it is unknown. */
  readonly replicationFactor?: () => number | null;
  /** Returns the minimum time for which Cassandra keeps tombstones. Default: 10 days, which is Cassandra's default. */
  readonly removalsKeptMs?: () => number;
  readonly watchPolicy?: WatchPolicy;
}

const REMOVALS_KEPT_MS = 10 * 86_400_000;
/**
 * An add with an unknown outcome may be retried until this fraction of the tombstone lifetime has passed. The rest of the
 * lifetime is a margin for clock skew and delays.
 */
const REPEATED_WITHIN = 0.9;

export class CassandraListStore implements ListStore, TableScan {
  readonly #options: CassandraListStoreOptions;
  readonly #tables: ReadonlyMap<string, ListTable>;
  readonly #stamps: Stamps;
  readonly #watches: RowWatches;
  readonly #countingAdds: KeyedQueue;
  readonly #mark: string;
  /** The number of writes that ended with an unknown outcome. */
  uncertainWrites = 0;

  constructor(options: CassandraListStoreOptions) {
    const { cells, clock, random, tables = FILM_TABLES, watchPolicy = defaultWatchPolicy } = options;
    this.#options = options;
    this.#tables = new Map(tables.map((table) => [table.name, table]));
    this.#stamps = new Stamps(clock);
    this.#countingAdds = new KeyedQueue(clock);
    this.#watches = new RowWatches(cells, clock, watchPolicy);
    this.#mark = writerMark(random);
  }

  write(request: WriteRequest, context: CallContext): Observable<WriteReply> {
    return defer(() => {
      const table = this.#table(request);
      const { item, operation, pending } = request;
      if (item === '') throw new TriptychError('REQUEST_INVALID', 'the item name must not be empty');
      const seen = decodeSeen(request.seen);
      const levels = levelsOf(request);
      if (pending !== undefined) requireSameItem(request, pending);
      if (pending !== undefined && sameOperation(pending.operation, operation)) {
        const mutation = repeatedMutation(pending, this.#stamps.next(recordedStamp(pending)), this.#oldestRepeated());
        return this.#commit({ mutation, result: pending.result }, request, levels, seen, context);
      }
      const overrides = Math.max(seen.pending, pending === undefined ? 0 : recordedStamp(pending));
      return this.#read(request, [item], levels, context).pipe(
        concatMap(({ value: read, ...achieved }) => {
          const newCount = operation.kind === 'add' ? 1 : 0;
          const isWhole = needsPlaces(table, read, newCount, operation);
          return this.#inTurn(isWhole && newCount > 0, request, context, () =>
            this.#inputs(table, request, read, isWhole, overrides, seen, achieved.level, context).pipe(
              concatMap((inputs) => {
                const planned = planWrite(item, operation, read, {
                  ...inputs,
                  writtenAtMs: request.writtenAtMs,
                  writtenBeforeMs: request.writtenBeforeMs,
                });
                if (planned.mutation === null) return of({ item: planned.result, ...this.#unchanged(read, achieved, seen) });
                return this.#commit(planned, request, afterReading(achieved, levels), seen, context);
              }),
            ),
          );
        }),
      );
    });
  }

  writeAll(request: WriteAllRequest, context: CallContext): Observable<WriteAllReply> {
    return defer(() => {
      const table = this.#table(request);
      const names = batchItems(request);
      if (names.includes('')) throw new TriptychError('REQUEST_INVALID', 'the item name must not be empty');
      const [levels, seen, state] = [levelsOf(request), decodeSeen(request.seen), resumedState(request)];
      const commit = (planned: PlannedBatch, at: Levels): Observable<WriteAllReply> =>
        this.#commitAll(planned.mutation!, () => batchRecord(planned), request, at, context).pipe(
          map((reply) => ({ ...reply, results: planned.results })),
        );
      if (state !== undefined)
        return commit(
          repeatedBatch(request, state, (after) => this.#stamps.next(after), this.#oldestRepeated()),
          levels,
        );
      return this.#read(request, names, levels, context).pipe(
        concatMap(({ value: read, ...achieved }) => {
          const added = new Set(request.add?.map(({ item }) => item));
          const isWhole = needsPlaces(table, { ...read, items: read.items.filter(({ item }) => added.has(item)) }, added.size);
          return this.#inTurn(isWhole, request, context, () =>
            this.#inputs(table, request, read, isWhole, seen.pending, seen, achieved.level, context, names.length).pipe(
              concatMap((inputs) => {
                const planned = planBatch(request, read, inputs);
                if (planned.mutation !== null) return commit(planned, afterReading(achieved, levels));
                return of({ ...this.#unchanged(read, achieved, seen), results: planned.results });
              }),
            ),
          );
        }),
      );
    });
  }

  clear(request: ClearRequest, context: CallContext): Observable<ClearReply> {
    return defer(() => {
      this.#table(request);
      const { cells, clock } = this.#options;
      const [levels, seen, state] = [levelsOf(request), decodeSeen(request.seen), resumedState(request)];
      const nextStamp = (after: number): number => this.#stamps.next(after);
      const commit = (planned: PlannedClear, at: Levels): Observable<ClearReply> =>
        this.#commitAll(planned.mutation, () => clearRecord(planned), request, at, context).pipe(
          map((reply) => ({ ...reply, removed: planned.removed })),
        );
      if (state !== undefined) return commit(repeatedClear(state, nextStamp), levels);
      // One replica may lack acknowledged items, so a clear at ONE reads from a quorum if a quorum is available.
      const isAtOne = levels.level === 'ONE';
      const readLevels = isAtOne ? levelsOf({ level: 'QUORUM', fallback: 'ONE' }) : levels;
      const read$ = defer(() =>
        atLevels(clock, readLevels, context.deadlineMs, (consistency, timeoutMs) =>
          cells.readPlaces(request, { consistency, timeoutMs }),
        ),
      );
      const sessionStamp = Math.max(seen.stamp, seen.pending);
      return read$.pipe(
        concatMap((first) =>
          first.value.head.stamp >= sessionStamp
            ? of(first)
            : this.#advanceHead(request, sessionStamp, levels, context).pipe(concatMap(() => read$)),
        ),
        concatMap(({ value: read, ...at }) =>
          commit(planClear(read, seen, nextStamp), isAtOne ? levels : afterReading(at, levels)),
        ),
      );
    });
  }

  addAll(request: AddAllRequest, context: CallContext): Observable<AddAllReply> {
    return defer(() => {
      const table = this.#table(request);
      const { items } = request;
      requireDistinct(items.map(({ item }) => item));
      const levels = levelsOf(request);
      const names = items.map(({ item }) => item);
      return this.#read(request, names, levels, context).pipe(
        concatMap(({ value: read, ...achieved }) => {
          const isWhole = needsPlaces(table, read, items.length);
          return this.#inTurn(isWhole, request, context, () =>
            this.#inputs(table, request, read, isWhole, 0, decodeSeen(undefined), achieved.level, context, items.length).pipe(
              concatMap((inputs) => {
                const mutation = planAddAll(items, read, inputs);
                if (mutation === null) return of({ achieved: this.#achieved(read, achieved) });
                return this.#mutate(request, mutation, levels, context).pipe(
                  map(({ value, ...at }) => ({ achieved: this.#achieved(value, at) })),
                );
              }),
            ),
          );
        }),
      );
    });
  }

  list(request: ListRequest & ListStoreRequest, context: CallContext): Observable<ListReply> {
    return defer(() => {
      requireValidPage(request, this.#table(request));
      const read$ = this.#readForSession(request, context, (call) => readPage(this.#options.cells, request, call));
      return read$.pipe(map(({ answer, ...reply }) => ({ ...answer.page, ...reply })));
    });
  }

  get(request: GetRequest & ListStoreRequest, context: CallContext): Observable<GetReply> {
    return defer(() => {
      this.#table(request);
      requireDistinct(request.items);
      return this.#readForSession(request, context, (call) => this.#options.cells.readItems(request, request.items, call)).pipe(
        map(({ answer, ...reply }) => {
          const found = itemsByName(answer.items);
          return { items: request.items.map((item) => found.get(item) ?? null), ...reply };
        }),
      );
    });
  }

  #readForSession<T extends Omit<RowCells, 'items'>>(
    request: ListStoreRequest,
    context: CallContext,
    read: (call: CellCall) => Observable<T>,
  ): Observable<Pick<GetReply, 'achieved' | 'seen'> & { readonly answer: T }> {
    const { pending } = decodeSeen(request.seen);
    return atLevels(this.#options.clock, levelsOf(request), context.deadlineMs, (first, timeoutMs) =>
      readCovering(request.seen, first, (consistency) => read({ consistency, timeoutMs })),
    ).pipe(
      map(({ value: { answer, isAhead }, ...at }) => ({
        answer,
        achieved: this.#achieved(answer, at, isAhead),
        seen: encodeSeen({ stamp: answer.head.stamp, pending }),
      })),
    );
  }

  /** Returns an exact count. The time that it takes grows with the number of lists that contain the item. */
  count(request: CountRequest, context: CallContext): Observable<ItemCount> {
    return defer(() => {
      if (this.#table(request).counted !== true)
        throw new TriptychError('REQUEST_INVALID', `items of ${request.table} are not counted`);
      const timeoutMs = this.#leftMs(context);
      return this.#options.cells.count(request, { consistency: 'LOCAL_ONE', timeoutMs }).pipe(
        within(this.#options.clock, timeoutMs, readTimeout),
        map((count) => ({ count, coverage: 1, missing: [] })),
      );
    });
  }

  watch(request: WatchRequest, context: CallContext): Observable<RowEvent> {
    return defer(() => {
      this.#table(request);
      return this.#watches.watch(request, context.deadlineMs, context.priority !== 'background');
    });
  }

  scan(request: TableScanRequest, context: CallContext): Observable<TableScanReply> {
    return defer(() => {
      this.#table(request);
      const { cells, clock } = this.#options;
      const timeoutMs = this.#leftMs(context);
      return scanTable(cells, request, { consistency: 'LOCAL_QUORUM', timeoutMs }, clock.wallMs()).pipe(
        within(clock, timeoutMs, readTimeout),
      );
    });
  }

  /**
   * Reads items before a write. The read uses the write's consistency level, because if nothing needs to change, the response is
   * based on this read alone.
   */
  #read(key: RowKey, items: readonly string[], levels: Levels, context: CallContext): Observable<AtLevel<RowCells>> {
    const { cells, clock } = this.#options;
    return atLevels(clock, levels, context.deadlineMs, (consistency, timeoutMs) =>
      cells.readItems(key, items, { consistency, timeoutMs }),
    );
  }

  /** Serializes adds that need an exact item count, so that each sees the earlier ones. */
  #inTurn<T>(isCounting: boolean, { table, row }: RowKey, context: CallContext, work: () => Observable<T>): Observable<T> {
    return isCounting ? this.#countingAdds.take(`${table}/${row}`, this.#leftMs(context), readTimeout, work) : work();
  }

  /** Collects the inputs for planning a write. Reads the whole list only if `isWhole` is set. */
  #inputs(
    table: ListTable,
    key: RowKey,
    read: RowCells,
    isWhole: boolean,
    overrides: number,
    seen: Seen,
    level: ConsistencyLevel,
    context: CallContext,
    count = 1,
  ): Observable<WriteInputs> {
    const { cells, clock } = this.#options;
    const inputsOf = (headStamp: number): Omit<WriteInputs, 'places'> => {
      const first = this.#stamps.next(Math.max(headStamp, overrides, seen.stamp), count);
      // An erasure's time is stored as a date in the shared table. That date must not be later than the clear that follows.
      const nowMs = timeAfter(key.table === SHARED_TABLE ? 0 : headStamp, clock.wallMs());
      return { table, overrides, stamp: first + count - 1, nowMs, mark: this.#mark };
    };
    if (!isWhole) return of({ ...inputsOf(read.head.stamp), places: null });
    const timeoutMs = this.#leftMs(context);
    return cells.readPlaces(key, { consistency: cqlLevelOf(level), timeoutMs }).pipe(
      within(clock, timeoutMs, readTimeout),
      map(({ head, places }) => ({ ...inputsOf(Math.max(head.stamp, read.head.stamp)), places })),
    );
  }

  #commit(
    planned: PlannedWrite,
    request: WriteRequest,
    levels: Levels,
    seen: Seen,
    context: CallContext,
  ): Observable<WriteReply> {
    const mutation = planned.mutation!;
    return this.#mutate(request, mutation, levels, context).pipe(
      map(({ value, ...at }) =>
        this.#writeReply(planned, value, at, { stamp: Math.max(seen.stamp, mutation.head.stamp), pending: seen.pending }),
      ),
      catchError((error: unknown) => {
        const isUnknown = error instanceof TriptychError && error.applied === 'unknown';
        // A retried write has been sent before, so its outcome remains unknown even if this attempt sent nothing.
        const isContinued = request.pending !== undefined && sameOperation(request.pending.operation, request.operation);
        if (!(error instanceof TriptychError) || !(isUnknown || isContinued)) return throwError(() => error);
        this.uncertainWrites++;
        const { table, row, item, operation } = request;
        const pending: PendingWrite = { table, row, item, operation, delta: recordOf(mutation), result: planned.result };
        const unknown = encodeSeen({ stamp: seen.stamp, pending: Math.max(seen.pending, mutation.stamp) });
        const code = error.code === 'DEADLINE_EXCEEDED' ? error.code : 'STORE_WRITE_UNCERTAIN';
        return throwError(() => new UncertainWrite(code, error.message, error.details, pending, unknown, { cause: error }));
      }),
    );
  }

  /** Like `#commit`, for a batch or a clear. `record` returns the state from which a retry rebuilds the mutation. */
  #commitAll(
    mutation: Mutation,
    record: () => Uint8Array,
    request: ClearRequest,
    levels: Levels,
    context: CallContext,
  ): Observable<RowReply> {
    const seen = decodeSeen(request.seen);
    return this.#mutate(request, mutation, levels, context).pipe(
      map(({ value, ...at }) => ({
        achieved: this.#achieved(value, at),
        seen: encodeSeen({ ...seen, stamp: Math.max(seen.stamp, mutation.head.stamp) }),
      })),
      catchError((error: unknown) => {
        if (!(error instanceof TriptychError) || (error.applied === 'no' && request.pending === undefined)) throw error;
        this.uncertainWrites++;
        // The tombstone of a clear also hides items with an equal stamp, so the session's next add must exceed the stamp.
        const stamp = mutation.stamp + (mutation.changes[0]!.kind === 'clear' ? 1 : 0);
        const unknown = encodeSeen({ ...seen, pending: Math.max(seen.pending, stamp) });
        const code = error.code === 'DEADLINE_EXCEEDED' ? error.code : 'STORE_WRITE_UNCERTAIN';
        throw new UncertainBatch(code, error.message, error.details, pendingBatch(request, record()), unknown, { cause: error });
      }),
    );
  }

  /**
   * Advances the head to a stamp that only the session knows, so that every later write of the row exceeds it. The stamp may come
   * from a clock that is ahead. No item changes, so a failure is never an unknown outcome.
   */
  #advanceHead(key: RowKey, stamp: number, levels: Levels, context: CallContext): Observable<unknown> {
    return this.#mutate(key, { stamp, head: { stamp, itemCount: null }, changes: [] }, levels, context).pipe(
      catchError((error: unknown) => {
        throw error instanceof TriptychError && error.applied === 'unknown' ? readTimeout() : error;
      }),
    );
  }

  /** Returns the reply to a write that would change nothing, according to the preceding read. */
  #unchanged(read: RowCells, at: Omit<AtLevel<unknown>, 'value'>, { pending }: Seen): RowReply {
    return { achieved: this.#achieved(read, at), seen: encodeSeen({ stamp: read.head.stamp, pending }) };
  }

  #mutate(key: RowKey, mutation: Mutation, levels: Levels, context: CallContext): Observable<AtLevel<Coordinated>> {
    // Nothing has been sent yet, so the write is known not to have been applied.
    if (this.#leftMs(context) <= 0) return throwError(readTimeout);
    const late = () => new TriptychError('DEADLINE_EXCEEDED', 'the deadline passed before Cassandra acknowledged the write');
    const { cells, clock } = this.#options;
    return atLevels(
      clock,
      levels,
      context.deadlineMs,
      (consistency, timeoutMs) => cells.write(key, mutation, { consistency, timeoutMs }),
      late,
    );
  }

  /** An add with an unknown outcome may be retried only if its timestamp is no older than the one returned here. */
  #oldestRepeated(): number {
    const { clock, removalsKeptMs = () => REMOVALS_KEPT_MS } = this.#options;
    return 1_000 * (clock.wallMs() - REPEATED_WITHIN * removalsKeptMs());
  }

  #leftMs({ deadlineMs }: CallContext): number {
    return deadlineMs - this.#options.clock.monotonicMs();
  }

  #writeReply({ result }: PlannedWrite, answered: Coordinated, at: Omit<AtLevel<unknown>, 'value'>, seen: Seen): WriteReply {
    return { item: result, achieved: this.#achieved(answered, at), seen: encodeSeen(seen) };
  }

  /** Omits the list of replicas, because Cassandra does not report which ones responded. */
  #achieved(
    { coordinator, isHedged }: Coordinated,
    { level, fallback }: Omit<AtLevel<unknown>, 'value'>,
    isAhead = false,
  ): Achieved {
    const replicationFactor = this.#options.replicationFactor?.() ?? null;
    return {
      level,
      fallback,
      ...coordinator,
      ...(isHedged && { hedged: true }),
      ...(replicationFactor !== null && { replicationFactor }),
      ...(isAhead && { tokenAhead: true }),
    };
  }

  #table({ table }: Pick<RowKey, 'table'>): ListTable {
    const found = this.#tables.get(table);
    if (found === undefined) throw new TriptychError('STORE_TABLE_UNKNOWN', `there is no table ${table}`, { table });
    return found;
  }
}

/** @throws TriptychError REQUEST_INVALID */
function requireSameItem({ table, row, item }: WriteRequest, pending: PendingWrite): void {
  if (pending.table === table && pending.row === row && pending.item === item) return;
  throw new TriptychError('REQUEST_INVALID', 'the pending write is for another item');
}
