/**
 * An in-memory ListStore for tests, with configurable latency and failures. It passes the whole contract suite. With a delay of
 * 0, it responds synchronously.
 */
import { deserialize, serialize } from 'node:v8';
import {
  type AddAllRequest,
  type CallContext,
  type ConsistencyLevel,
  type CountRequest,
  type GetRequest,
  type ListRequest,
  nodeId,
  type RowKey,
  TriptychError,
  type WatchRequest,
  zoneId,
} from '@app/contracts';
import type { Clock } from '@app/time';
import { defer, map, Observable, of, throwError } from 'rxjs';
import type {
  Achieved,
  AddAllReply,
  ClearReply,
  ClearRequest,
  LimitedClearRequest,
  GetReply,
  ItemCount,
  ListReply,
  ListStore,
  ListStoreRequest,
  Retention,
  RowEvent,
  RowReply,
  WriteAllReply,
  WriteAllRequest,
  WriteReply,
  WriteRequest,
} from '../list-store.js';
import { batchItems, pendingBatch, resumedState, UncertainBatch } from '../batch.js';
import { conditionalLevels, conditionalWriteLost, conditionFailed } from '../conditions.js';
import type { OwnerIndex } from '../owner-index.js';
import type { TableScan, TableScanReply, TableScanRequest } from '../table-scan.js';
import { retryAfterRemoval, sameOperation, UncertainWrite } from '../uncertain-write.js';
import { countingSessionMemory } from './counting-session-memory.js';
import { memoryOwnerIndex } from './memory-owner-index.js';
import { errorOf, MemoryRows, type PreparedBatch } from './memory-rows.js';

export class MemoryListStore implements ListStore, TableScan {
  /** Latency of every call, in ms. */
  delayMs = 0;
  /** @internal */
  readonly retention: Retention = {
    clocks: () => [{ zone: ZONE, isUp: true, wallMs$: defer(() => of(this.clock.wallMs())) }],
    evict: (request, context) =>
      this.#answer(request, context, (level) => {
        this.#rows.evict(request);
        return { achieved: achieved(level), seen: this.#rows.seenAfter(request) };
      }),
  };
  /** @internal */
  readonly ownerIndex: OwnerIndex;
  /** @internal Hints are emitted synchronously by the write. */
  readonly hints = (rows: readonly RowKey[]): Observable<boolean> =>
    new Observable<boolean>((subscriber) => {
      for (const row of rows) subscriber.add(this.#rows.onChange(row, () => subscriber.next(true)));
      this.#hintedRows += rows.length;
      subscriber.next(true);
      return () => void (this.#hintedRows -= rows.length);
    });
  #hintedRows = 0;
  readonly #rows: MemoryRows;
  readonly #failures: TriptychError[] = [];
  readonly #lostReplies: boolean[] = [];
  /** The deltas of the conditional writes that were lost before they took effect. */
  readonly #unsentConditionals = new Set<string>();

  /** @param options.maxItems maximum number of items in a list; defaults to 10,000 */
  constructor(
    readonly clock: Clock,
    options: { readonly maxItems?: number } = {},
  ) {
    this.#rows = new MemoryRows({ maxItems: options.maxItems ?? 10_000, wallMs: () => clock.wallMs() });
    this.ownerIndex = memoryOwnerIndex(this.#rows, (context, act) =>
      this.#answer({}, context, (level) => ({ value: act(), achieved: achieved(level), seen: new Uint8Array() })).pipe(
        map(({ value }) => value),
      ),
    );
  }

  /** Queues one error per upcoming call. The call fails without effect, unless it has a fallback level that avoids the error. */
  failNext(...errors: TriptychError[]): void {
    this.#failures.push(...errors);
  }

  /** Makes the next write, batch or clear fail with STORE_WRITE_UNCERTAIN and `pending`. If `applied`, it still takes effect. */
  loseNextReply(applied: boolean): void {
    this.#lostReplies.push(applied);
  }

  write(request: WriteRequest, context: CallContext): Observable<WriteReply> {
    return this.#answer(request.condition ? conditionalLevels(request) : request, context, (level) => {
      const { table, row, item, operation, pending, seen, writtenAtMs, condition } = request;
      const resumed = pending !== undefined && sameOperation(pending.operation, operation);
      if (resumed && this.#unsentConditionals.has(hexOf(pending.delta))) throw conditionalWriteLost(item);
      if (!resumed && condition?.(this.#rows.get({ table, row, items: [item] })[0] ?? null) === false)
        throw conditionFailed(item);
      const prepared = resumed
        ? { delta: pending.delta, item: pending.result, seen }
        : this.#rows.prepare({
            table,
            row,
            item,
            operation,
            writtenAtMs,
            writtenBeforeMs: request.writtenBeforeMs,
            refreshAtMs: request.refreshAtMs,
            isCopy: request.isCopy,
            ...(pending && { pending: pending.delta }),
            ...(seen && { seen }),
          });
      if (prepared.delta === null) return { item: prepared.item, achieved: achieved(level), seen: prepared.seen! };
      const { delta } = prepared;
      if (this.#rows.broughtBackBy(request, delta) !== undefined) throw retryAfterRemoval(item);
      const applied = this.#lostReplies.shift();
      if (applied !== false) this.#rows.apply(request, delta);
      else if (condition !== undefined && !resumed) this.#unsentConditionals.add(hexOf(delta));
      if (applied !== undefined) {
        const left = { table, row, item, operation, delta, result: prepared.item };
        throw new UncertainWrite('STORE_WRITE_UNCERTAIN', 'the reply was lost', {}, left, prepared.seen);
      }
      return {
        item: prepared.item,
        achieved: achieved(level),
        seen: this.#rows.seenAfter({ table, row, ...(prepared.seen && { seen: prepared.seen }) }),
      };
    });
  }

  writeAll(request: WriteAllRequest, context: CallContext): Observable<WriteAllReply> {
    return this.#answer(request, context, (level) => {
      batchItems(request);
      return this.#commitBatch(request, level, () => this.#rows.prepareBatch(request));
    });
  }

  clear(request: LimitedClearRequest, context: CallContext): Observable<ClearReply> {
    return this.#answer(request, context, (level) => {
      const { results, ...reply } = this.#commitBatch(request, level, () => this.#rows.prepareClear(request));
      return { ...reply, removed: results.filter(({ result }) => result === 'removed').length };
    });
  }

  addAll({ items, onlyIfNew, ...row }: AddAllRequest, context: CallContext): Observable<AddAllReply> {
    return this.#answer(row, context, (level) => {
      const { deltas, areNew } = this.#rows.prepareAll({ items, onlyIfNew, ...row });
      for (const delta of deltas) this.#rows.apply(row, delta);
      const isSkipped = onlyIfNew === true && areNew !== true;
      return { achieved: achieved(level), seen: this.#rows.seenAfter(row), ...(isSkipped && { isSkipped }) };
    });
  }

  /** Applies the batch that the request resumes, or else the one from `prepare`. */
  #commitBatch(request: ClearRequest, level: ConsistencyLevel, prepare: () => PreparedBatch): WriteAllReply {
    const state = resumedState(request);
    const batch = state === undefined ? prepare() : (deserialize(state) as PreparedBatch);
    const seen = state === undefined ? batch.seen : request.seen;
    const applied = batch.deltas.length === 0 ? undefined : this.#lostReplies.shift();
    const removed = batch.deltas.map((delta) => this.#rows.broughtBackBy(request, delta));
    if (applied !== false)
      for (const delta of batch.deltas.filter((_, at) => removed[at] === undefined)) this.#rows.apply(request, delta);
    if (applied !== undefined)
      throw new UncertainBatch('STORE_WRITE_UNCERTAIN', 'the reply was lost', {}, pendingBatch(request, serialize(batch)), seen);
    return {
      results: batch.results.map((each) => {
        if (each.result === 'present' && removed.includes(each.item.item))
          return { result: 'rejected', error: retryAfterRemoval(each.item.item) };
        return each.result === 'rejected' ? { ...each, error: errorOf(each.error) } : each;
      }),
      achieved: achieved(level),
      seen: this.#rows.seenAfter({ ...request, seen }),
    };
  }

  list(request: ListRequest & ListStoreRequest, context: CallContext): Observable<ListReply> {
    return this.#answer(request, context, (level) => ({
      ...this.#rows.list(request),
      total: this.#rows.size(request),
      ...(request.since && { changed: [...this.#rows.changedSince(request, request.since)] }),
      achieved: achieved(level),
      seen: this.#rows.seenAfter(request),
    }));
  }

  get(request: GetRequest & ListStoreRequest, context: CallContext): Observable<GetReply> {
    return this.#answer(request, context, (level) => ({
      items: this.#rows.get(request),
      ...(request.forLimits && { total: this.#rows.size(request) }),
      achieved: achieved(level),
      seen: this.#rows.seenAfter(request),
    }));
  }

  /** Responds immediately, ignoring `delayMs`. */
  count(request: CountRequest): Observable<ItemCount> {
    return defer(() => {
      const failure = this.#failures.shift();
      if (failure !== undefined) return throwError(() => failure);
      return of({ count: this.#rows.holders(request).length, coverage: 1, missing: [] });
    });
  }

  /** Emits the first event after `delayMs`, even if nothing changed. Later events are emitted synchronously by the write. */
  watch(request: WatchRequest, context: CallContext): Observable<RowEvent> {
    return new Observable<RowEvent>((subscriber) => {
      let { seen } = request;
      const sendChanges = (): void => {
        const event = this.#rows.eventSince(request, seen);
        if (event === null) return;
        seen = event.seen;
        subscriber.next(event);
      };
      const start = (): void => {
        const failure = this.#failures.shift();
        if (failure !== undefined) return subscriber.error(failure);
        subscriber.add(this.#rows.onChange(request, sendChanges));
        if (this.#rows.eventSince(request, seen) === null) subscriber.next({ kind: 'changes', changes: [], seen: seen! });
        else sendChanges();
      };
      if (context.deadlineMs !== Infinity) {
        const late = new TriptychError('STORE_READ_TIMEOUT', 'the watch reached its deadline');
        subscriber.add(
          this.clock.after(Math.max(0, context.deadlineMs - this.clock.monotonicMs()), () => subscriber.error(late)),
        );
      }
      if (this.delayMs === 0) start();
      else subscriber.add(this.clock.after(this.delayMs, start));
    });
  }

  /** Returns two rows per page. */
  scan({ table, part, parts, after = '', skipsEmpty }: TableScanRequest): Observable<TableScanReply> {
    return defer(() => {
      const failure = this.#failures.shift();
      if (failure !== undefined) return throwError(() => failure);
      const partOf = (row: string): number => Number(countingSessionMemory.rowId({ table, row }) % BigInt(parts));
      const rows = this.#rows
        .versions(table)
        .filter(({ row }) => row > after && partOf(row) === part)
        .sort((a, b) => (a.row < b.row ? -1 : 1));
      const page = rows.slice(0, 2);
      const skipped = page.filter(({ row }) => skipsEmpty && this.#rows.isEmpty({ table, row }));
      const next = rows.length > 2 ? rows[1]!.row : null;
      return of({ rows: page.filter((row) => !skipped.includes(row)), ...(skipsEmpty && { skipped }), next });
    });
  }

  /** Number of active watches. */
  get watchers(): number {
    return this.#rows.listenerCount - this.#hintedRows;
  }

  /** Discards the change history, so that a resuming watcher receives the whole list. */
  forgetSteps(): void {
    this.#rows.forgetSteps();
  }

  /** Runs `act` after the delay, so a call that is cancelled earlier has no effect. */
  #answer<T extends RowReply>(
    { level = 'QUORUM', fallback }: Partial<ListStoreRequest>,
    context: CallContext,
    act: (level: ConsistencyLevel) => T,
  ): Observable<T> {
    return new Observable<T>((subscriber) => {
      const finish = (): void => {
        try {
          const failure = this.#failures.shift();
          if (failure !== undefined && !(fallback !== undefined && failure.about !== 'request')) throw failure;
          const reply = act(failure === undefined ? level : fallback!);
          subscriber.next(failure === undefined ? reply : { ...reply, achieved: { ...reply.achieved, fallback: true } });
          subscriber.complete();
        } catch (error) {
          subscriber.error(error);
        }
      };
      const leftMs = context.deadlineMs - this.clock.monotonicMs();
      if (leftMs <= this.delayMs) {
        const late = new TriptychError('STORE_READ_TIMEOUT', 'the deadline passed before the call ran');
        return this.clock.after(Math.max(0, leftMs), () => subscriber.error(late));
      }
      if (this.delayMs === 0) return finish();
      return this.clock.after(this.delayMs, finish);
    });
  }
}

const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

const NODE = nodeId('memory');
const ZONE = zoneId('zone-a');

const achieved = (level: ConsistencyLevel): Achieved => ({
  level,
  node: NODE,
  zone: ZONE,
  replicas: [NODE],
  zones: [ZONE],
  replicationFactor: 1,
  repaired: false,
  hedged: false,
  versions: 1,
  fallback: false,
  tokenAhead: false,
  sloppy: false,
});
