/**
 * Implements ListStore on Apache Cassandra, by mapping lists to timestamped columns. partitions.ts explains heads and stamps, and
 * write-steps.ts explains how writes are ordered.
 */
import {
  type AddAllRequest,
  type CallContext,
  type CountRequest,
  STORED_TABLES,
  type GetRequest,
  type ListRequest,
  type RowKey,
  TriptychError,
  type WatchRequest,
} from '@app/contracts';
import type {
  AddAllReply,
  ClearReply,
  ClockProbe,
  LimitedClearRequest,
  GetReply,
  ItemCount,
  ListReply,
  ListStore,
  ListStoreRequest,
  OwnerIndex,
  Retention,
  RowEvent,
  RowReply,
  TableScan,
  TableScanReply,
  TableScanRequest,
  WriteAllReply,
  WriteAllRequest,
  WriteReply,
  WriteRequest,
} from '@app/list-store';
import { concatMap, defer, map, Observable, of } from 'rxjs';
import { achievedBy } from './achieved.js';
import { atLevels, levelsOf, readTimeout } from './at-levels.js';
import type { PartitionCall, RowRead, RowReader } from './partitions.js';
import { inDatacenter } from './datacenter-sessions.js';
import { ConditionalWrites } from './conditional-write.js';
import type { DecreeLog } from './decree-log.js';
import { evictItems } from './evict-items.js';
import { itemsByName } from './items-by-name.js';
import { LateWrites } from './late-writes.js';
import type { ListCache } from './list-cache.js';
import type { ListTable } from './list-table.js';
import { cassandraOwnerIndex } from './owner-index.js';
import { requireDistinct, requireValidPage } from './page.js';
import { readCovering } from './read-covering.js';
import { readPage } from './read-page.js';
import { scanTable } from './scan-table.js';
import { decodeSeen, encodeSeen } from './seen.js';
import { defaultWatchPolicy, RowWatches, type WatchPolicy } from './watch-row.js';
import { within } from './within.js';
import { addAll, clearRow, writeBatch } from './write-batch.js';
import { writeItem } from './write-item.js';
import { WriteSteps, type WriteStepsOptions } from './write-steps.js';

export interface CassandraListStoreOptions extends WriteStepsOptions {
  /** Default: STORED_TABLES. */
  readonly tables?: readonly ListTable[];
  /** Without it, conditional writes wait only for those of this store. */
  readonly decrees?: DecreeLog;
  readonly watchPolicy?: WatchPolicy;
  readonly listCache?: ListCache | undefined;
  /** See `Retention.clocks`. Default: `clock` is the only one. */
  readonly clocks?: (timeoutMs: number) => readonly ClockProbe[];
}

export class CassandraListStore implements ListStore, TableScan {
  readonly #options: CassandraListStoreOptions;
  readonly #tables: ReadonlyMap<string, ListTable>;
  readonly #steps: WriteSteps;
  readonly #conditional: ConditionalWrites;
  readonly #watches: RowWatches;
  readonly #lateWrites: LateWrites;

  readonly ownerIndex: OwnerIndex;
  readonly retention: Retention = {
    clocks: (context) =>
      this.#options.clocks?.(this.#leftMs(context)) ?? [
        { zone: '', isUp: true, wallMs$: defer(() => of(this.#options.clock.wallMs())) },
      ],
    evict: (request, context) =>
      this.#writing(request, () => {
        this.#table(request);
        return evictItems(this.#steps, request, context);
      }),
  };

  constructor(options: CassandraListStoreOptions) {
    const { partitions, clock, tables = STORED_TABLES, watchPolicy = defaultWatchPolicy } = options;
    this.#options = options;
    this.#tables = new Map(tables.map((table) => [table.name, table]));
    this.#steps = new WriteSteps(options);
    this.#conditional = new ConditionalWrites(this.#steps, options.decrees);
    this.#watches = new RowWatches(partitions, clock, watchPolicy);
    this.#lateWrites = new LateWrites(partitions, clock);
    this.ownerIndex = cassandraOwnerIndex(partitions, clock);
  }

  /** The number of writes that ended with an unknown outcome. */
  get uncertainWrites(): number {
    return this.#steps.uncertainWrites;
  }

  write(request: WriteRequest, context: CallContext): Observable<WriteReply> {
    return this.#writing(request, () =>
      this.#inSession(request, context, (local, table) =>
        local.condition === undefined && local.pending === undefined
          ? writeItem(this.#steps, table, local, context)
          : this.#conditional.write(table, local, context),
      ),
    );
  }

  writeAll(request: WriteAllRequest, context: CallContext): Observable<WriteAllReply> {
    return this.#writing(request, () =>
      this.#inSession(request, context, (local, table) => writeBatch(this.#steps, table, local, context)),
    );
  }

  clear(request: LimitedClearRequest, context: CallContext): Observable<ClearReply> {
    return this.#writing(request, () => this.#inSession(request, context, (local) => clearRow(this.#steps, local, context)));
  }

  addAll(request: AddAllRequest, context: CallContext): Observable<AddAllReply> {
    return this.#writing(request, () => addAll(this.#steps, this.#table(request), request, context));
  }

  list(request: ListRequest & ListStoreRequest, context: CallContext): Observable<ListReply> {
    return this.#inSession(request, context, (local, table) => {
      requireValidPage(request, table);
      return this.#reading('page', local, context, (partitions) => {
        const read$ = this.#readForSession(local, context, (call) => readPage(partitions, request, call));
        return read$.pipe(map(({ answer, ...reply }) => ({ ...answer.page, ...reply })));
      });
    });
  }

  get(request: GetRequest & ListStoreRequest, context: CallContext): Observable<GetReply> {
    return this.#inSession(request, context, (local) => {
      requireDistinct(request.items);
      return this.#reading('lookup', local, context, (partitions) =>
        this.#readForSession(local, context, (call) => partitions.readItems(request, request.items, call)).pipe(
          map(({ answer, ...reply }) => {
            const found = itemsByName(answer.items);
            const count = request.forLimits && { estimatedTotal: answer.head.itemCount };
            return { items: request.items.map((item) => found.get(item) ?? null), ...count, ...reply };
          }),
        ),
      );
    });
  }

  #inSession<Request extends ListStoreRequest, Reply extends RowReply>(
    request: Request,
    context: CallContext,
    serve: (local: Request, table: ListTable) => Observable<Reply>,
  ): Observable<Reply> {
    return defer(() => {
      const table = this.#table(request);
      return inDatacenter(this.#options, request, context, (local) => serve(local, table));
    });
  }

  #writing<T>(row: RowKey, write: () => Observable<T>): Observable<T> {
    const { listCache } = this.#options;
    return listCache === undefined ? defer(write) : defer(write).pipe(listCache.invalidating(row));
  }

  #reading<R extends RowReply>(
    kind: 'page' | 'lookup',
    request: ListStoreRequest,
    context: CallContext,
    read: (partitions: RowReader) => Observable<R>,
  ): Observable<R> {
    const { partitions, clock, listCache } = this.#options;
    if (listCache === undefined) return read(partitions);
    const halfTime$ = new Observable((subscriber) => clock.after(this.#leftMs(context) / 2, () => subscriber.next(null)));
    return listCache.read(kind, request, partitions, read, halfTime$);
  }

  #readForSession<T extends Omit<RowRead, 'items'>>(
    request: ListStoreRequest,
    context: CallContext,
    read: (call: PartitionCall) => Observable<T>,
  ): Observable<Pick<GetReply, 'achieved' | 'seen'> & { readonly answer: T }> {
    const { pending } = decodeSeen(request.seen);
    return atLevels(this.#options.clock, levelsOf(request), context.deadlineMs, (first, timeoutMs) =>
      readCovering(request.seen, first, (consistency) => read({ consistency, timeoutMs })),
    ).pipe(
      map(({ value: { answer, isAhead }, ...at }) => ({
        answer,
        achieved: achievedBy(answer, at, this.#options.replicationFactor?.() ?? null, isAhead),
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
      return this.#options.partitions.count(request, { consistency: 'LOCAL_ONE', timeoutMs }).pipe(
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
      const { partitions, clock } = this.#options;
      const timeoutMs = this.#leftMs(context);
      return scanTable(partitions, request, { consistency: 'LOCAL_QUORUM', timeoutMs }, clock.wallMs()).pipe(
        within(clock, timeoutMs, readTimeout),
        concatMap(({ rows, next }) => {
          const { followedSuffix, skipsEmpty } = request;
          const empty = new Set(rows.flatMap(({ row, isEmpty }) => (isEmpty ? row : [])));
          const replyOf = (found: TableScanReply['rows']): TableScanReply => ({
            rows: found.filter(({ row }) => !empty.has(row)),
            ...(skipsEmpty && { skipped: found.filter(({ row }) => empty.has(row)) }),
            next,
          });
          if (followedSuffix === undefined) return of(replyOf(rows.map(({ row, version }) => ({ row, version }))));
          const untilMs = clock.monotonicMs() + this.#leftMs(context) / 2;
          return this.#lateWrites.withDigests(request, followedSuffix, rows, untilMs).pipe(map(replyOf));
        }),
      );
    });
  }

  #leftMs({ deadlineMs }: CallContext): number {
    return deadlineMs - this.#options.clock.monotonicMs();
  }

  #table({ table }: Pick<RowKey, 'table'>): ListTable {
    const found = this.#tables.get(table);
    if (found === undefined) throw new TriptychError('STORE_TABLE_UNKNOWN', `there is no table ${table}`, { table });
    return found;
  }
}
