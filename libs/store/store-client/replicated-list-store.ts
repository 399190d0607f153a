/**
 * The ListStore for the built-in engine. A request consists of calls to the replicas of its row (replica-calls.ts): one call for a
 * read, and a PREPARE and a COMMIT for a write (write-item.ts).
 *
 * At the deadline, a request fails with STORE_READ_TIMEOUT if nothing was applied, or with DEADLINE_EXCEEDED if a write may have
 * been applied.
 */
import { deferMap } from '@app/circuit';
import {
  type AddAllRequest,
  type CallContext,
  type CountReply,
  type CountRequest,
  type GetReply,
  type GetRequest,
  isOverflowRow,
  type ListReply,
  type ListRequest,
  PATTERNS,
  type PrepareBatchReply,
  type PrepareReply,
  type PrepareRequest,
  type RingMember,
  type RowKey,
  type RowReply,
  type ScanReply,
  type ScanRequest,
  SYSTEM_TABLE,
  TriptychError,
  type WatchEvent,
  type WatchRequest,
} from '@app/contracts';
import {
  type AddAllReply,
  type ChangeFeed,
  type ClearReply,
  foreignCursorError,
  type ItemCount,
  type LimitedClearRequest,
  type ListStore,
  type ListStoreRequest,
  MemoryBudget,
  type OwnerIndex,
  type Retention,
  type RowEvent,
  type TableScan,
  type TableScanReply,
  type TableScanRequest,
  UncertainWrite,
  type WriteAllReply,
  type WriteAllRequest,
  type WriteRequest,
} from '@app/list-store';
import { defer, map, type Observable, throwError } from 'rxjs';
import { addAll } from './add-all.js';
import { afterActivation } from './after-activation.js';
import type { BatchCalls } from './batch-run.js';
import { clearRow } from './clear-row.js';
import { ConditionalWrites } from './conditional-writes.js';
import { gatherCount } from './count-gather.js';
import type { NodeHealth } from './node-health.js';
import { OwnerGather } from './owner-gather.js';
import { asItIs, type AttemptStats, type Phase, ReplicaCalls, type ReplicatedListStoreOptions } from './replica-calls.js';
import { clockProbes, evict, withChanged } from './retention.js';
import type { RingView } from './ring-view.js';
import { gatherScan } from './scan-gather.js';
import { WatchOpenings } from './watch-openings.js';
import { runWatch } from './watch-run.js';
import { writeBatch } from './write-batch.js';
import { writeItem, type WriteReply } from './write-item.js';
import { JournalFeed } from './journal-feed.js';

/** For the rows that watches are collecting. It admits three of the longest lists. */
const WATCH_BUDGET_BYTES = 64 * 1024 * 1024;

export class ReplicatedListStore implements ListStore, TableScan {
  readonly ring: RingView;
  readonly health: NodeHealth;
  /** @internal */
  readonly retention: Retention = {
    clocks: (context) => clockProbes(this.ring.ring?.reply.members ?? [], this.options.transport, context),
    evict: (request, context) => evict(this.#batchCalls, request, context),
  };
  /** @internal */
  readonly ownerIndex: OwnerIndex;
  /** @internal */
  readonly changes: ChangeFeed;
  /** @internal */
  readonly hints = (rows: readonly RowKey[]): Observable<boolean> => this.#calls.hints.ofRows(rows);
  readonly #calls: ReplicaCalls;
  readonly #batchCalls: BatchCalls;
  readonly #conditional: ConditionalWrites;
  readonly #watchBudget = new MemoryBudget(WATCH_BUDGET_BYTES);
  readonly #watchOpenings: WatchOpenings;

  constructor(private readonly options: ReplicatedListStoreOptions) {
    const calls = (this.#calls = new ReplicaCalls(options));
    this.ring = calls.ring;
    this.health = calls.health;
    this.#watchOpenings = new WatchOpenings(options.clock);
    this.#conditional = new ConditionalWrites(calls, options.clock);
    this.changes = new JournalFeed(() => this.ring.ring, options.transport, options.clock, calls.hints);
    this.ownerIndex = new OwnerGather({
      ring() {
        if (calls.ring.ring === null) throw ringUnknown();
        return calls.ring.ring;
      },
      preferred: (ring) => calls.order(ring, ring.reply.members, calls.phases.commit.needed),
      transport: options.transport,
      clock: options.clock,
    });
    this.#batchCalls = {
      list: (request, context) => this.list(request, context),
      get: (request, context) => this.get(request, context),
      prepareBatch: (request, context) => calls.ask(calls.phases.prepareBatch, request, context, asItIs<PrepareBatchReply>),
      commitAll: (...call) => calls.commitAll(calls.phases.commitBatch, ...call),
      atLevels: (...call) => calls.atLevels(...call),
      count: (what) => {
        calls.stats[what]++;
      },
    };
  }

  /** Starts fetching the ring. Until the ring is known, every request fails with STORE_QUORUM_UNAVAILABLE. */
  start(): void {
    this.ring.start();
  }

  stop(): void {
    this.#calls.stop();
  }

  stats(): AttemptStats {
    return { ...this.#calls.stats };
  }

  /**
   * Unsubscribing cancels the call in flight, including on the node. The coordinator finishes a COMMIT if it has already started
   * it, and otherwise drops it. The outcome is then unknown, as after an UncertainWrite, but the caller has no delta to retry.
   */
  write(request: WriteRequest, context: CallContext): Observable<WriteReply> {
    const counted = (error: unknown): unknown => {
      if (error instanceof UncertainWrite) this.#calls.stats.uncertainWrites++;
      return error;
    };
    const isPlain = request.condition === undefined && request.pending === undefined;
    const write = () => (isPlain ? writeItem(this.#calls, request, context) : this.#conditional.write(request, context));
    const write$ = deferMap(write, asItIs, counted);
    return request.table === SYSTEM_TABLE ? this.#inFormat(request, context, write$) : write$;
  }

  /** Sends only PREPARE, which has no effect. To commit the resulting delta, pass it to `write` as `pending`. */
  prepare(request: PrepareRequest, context: CallContext): Observable<PrepareReply> {
    return defer(() => this.#calls.ask(this.#calls.phases.prepare, request, context, asItIs<PrepareReply>));
  }

  writeAll(request: WriteAllRequest, context: CallContext): Observable<WriteAllReply> {
    return this.#inFormat(request, context, writeBatch(this.#batchCalls, request, context));
  }

  clear(request: LimitedClearRequest, context: CallContext): Observable<ClearReply> {
    return clearRow(this.#batchCalls, request, context);
  }

  addAll(request: AddAllRequest, context: CallContext): Observable<AddAllReply> {
    return this.#inFormat(request, context, addAll(this.#calls, request, context));
  }

  list(request: ListRequest & ListStoreRequest, context: CallContext): Observable<ListReply> {
    const foreign = foreignCursorError(request, 'cassandra');
    if (foreign !== null) return throwError(() => foreign);
    const page$ = this.#readAtLevels<ListReply>(this.#calls.phases.list, request, context);
    return request.since === undefined ? page$ : page$.pipe(map((page) => withChanged(page, request.since!)));
  }

  get(request: GetRequest & ListStoreRequest, context: CallContext): Observable<GetReply> {
    return this.#readAtLevels(this.#calls.phases.get, request, context);
  }

  count(request: CountRequest, context: CallContext): Observable<ItemCount> {
    return defer(() => {
      const ring = this.ring.ring;
      if (ring === null) return throwError(ringUnknown);
      const { clock, transport, policy } = this.options;
      const nodes = this.#calls.order(ring, ring.reply.members, this.#calls.phases.list.needed);
      const zones = [...Map.groupBy(nodes, (member) => member.zone).values()];
      const call = (member: RingMember, asked: CountRequest, until: CallContext): Observable<CountReply> =>
        this.health
          .circuit('store-read', member.node)
          .protect(transport.call(member, PATTERNS.count, asked, until) as Observable<CountReply>);
      return gatherCount({ zones, ring: ring.sets, call, clock, nextZoneAfterMs: policy.read.hedgeAfterMs }, request, context);
    });
  }

  scan(request: TableScanRequest, context: CallContext): Observable<TableScanReply> {
    return defer(() => {
      const ring = this.ring.ring;
      if (ring === null) return throwError(ringUnknown);
      const { transport } = this.options;
      const spare = ring.replicasNeeded('QUORUM') - 1;
      const call = (member: RingMember, asked: ScanRequest, until: CallContext) =>
        transport.call(member, PATTERNS.scan, { ...asked, epoch: ring.reply.epoch }, until) as Observable<ScanReply>;
      return gatherScan({ ring, spare, call }, request, context);
    });
  }

  watch(request: WatchRequest, context: CallContext): Observable<RowEvent> {
    const { clock, random, transport, policy } = this.options;
    return runWatch({
      request,
      candidates: () => this.#calls.candidates(request, this.#calls.phases.watch, undefined),
      // Bypasses the circuit, which would wait for the stream to end.
      call: (node, asked) =>
        transport.call(this.ring.ring!.member(node), PATTERNS.watch, asked, context) as Observable<WatchEvent>,
      onFailure: (node, error) => {
        if (error === null) this.health.overtaken(node);
        if (error?.code === 'STORE_NOT_REPLICA') this.ring.refresh();
      },
      deadlineMs: context.deadlineMs,
      policy: policy.watch,
      budget: this.#watchBudget,
      openings: this.#watchOpenings,
      clock,
      random,
    });
  }

  /** Activates the data format that the row needs. So does a retry, because a restore replays the writes of a backup as retries. */
  #inFormat<T>(request: RowKey, context: CallContext, write$: Observable<T>): Observable<T> {
    if (!isOverflowRow(request)) return write$;
    const members = (): readonly RingMember[] => {
      const { ring } = this.ring;
      if (ring === null) throw ringUnknown();
      return this.#calls.order(ring, ring.reply.members, this.#calls.phases.commit.needed);
    };
    return afterActivation(this.options.transport, members, context, write$);
  }

  #readAtLevels<T extends RowReply>(
    phase: Phase,
    request: ListStoreRequest & Pick<ListRequest, 'withTotal'>,
    context: CallContext,
  ): Observable<T> {
    const { fallback, withTotal: _, ...asked } = request;
    return this.#calls.atLevels({ level: asked.level, fallback, seen: asked.seen }, context, (level, until) =>
      this.#calls.ask(phase, level === asked.level ? asked : { ...asked, level }, until, asItIs<T>),
    );
  }
}

const ringUnknown = (): TriptychError =>
  new TriptychError('STORE_QUORUM_UNAVAILABLE', 'the ring has not been fetched from the store yet', { needed: 1, alive: 0 });
