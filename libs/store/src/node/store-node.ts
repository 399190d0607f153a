/**
 * One store node: what it answers to clients, peers and administrators. node-parts.ts has the parts that do the work. startNode
 * (libs/store/src/nest) runs one over TCP and LMDB.
 */
import { Observable } from 'rxjs';
import { TriptychError } from '@app/contracts';
import type {
  AddAllRequest,
  CallContext,
  CommitAllReply,
  CommitAllRequest,
  CommitReply,
  CommitRequest,
  CountReply,
  CountRequest,
  GetReply,
  GetRequest,
  HeldRow,
  ListReply,
  ListRequest,
  NodeId,
  PrepareAllReply,
  PrepareReply,
  PrepareRequest,
  RingReply,
  RowKey,
  ScanReply,
  ScanRequest,
  WatchEvent,
  WatchRequest,
} from '@app/contracts';
import type { Cancel } from '@app/time';
import { SLOT_COUNT } from '../core/ring/token-allocator.js';
import type { UnsyncedReason } from '../core/sync/unsynced-slots.js';
import type { PeerReply, PeerRequest } from '../ports/transport.js';
import { NodeParts, type StoreNodeOptions, type StoreNodeStats } from './node-parts.js';
import type { ClusterMembers } from './membership/cluster-members.js';
import { scanRows } from './rows/scan-rows.js';
import { heldRow } from './rows/held-row.js';
import type { ClientCall } from './replication/client-call.js';
import { isFenced } from './replication/peer-calls.js';
import type { RowStore } from './rows/row-store.js';
import { UNLIMITED_DEMAND, type Demand } from './rows/row-watch.js';
import type { Standing } from './membership/witness.js';

export class StoreNode {
  readonly #parts: NodeParts;

  constructor(private readonly options: StoreNodeOptions) {
    this.#parts = new NodeParts(options, this.list);
  }

  get rows(): RowStore {
    return this.#parts.rows;
  }

  get members(): ClusterMembers {
    return this.#parts.members;
  }

  hasTable = (table: string): boolean => this.#parts.hasTable(table);

  get id(): NodeId {
    return this.options.view.self;
  }

  list = (request: ListRequest, context: CallContext): Observable<ListReply> =>
    this.#coordinate((call) => this.#parts.coordinator.list(request, context, call));
  get = (request: GetRequest, context: CallContext): Observable<GetReply> =>
    this.#coordinate((call) => this.#parts.coordinator.get(request, context, call));
  prepare = (request: PrepareRequest, context: CallContext): Observable<PrepareReply> =>
    this.#coordinate((call) => this.#parts.coordinator.prepare(request, context, call));
  prepareAll = (request: AddAllRequest, context: CallContext): Observable<PrepareAllReply> =>
    this.#coordinate((call) => this.#parts.coordinator.prepareAll(request, context, call));
  commitAll = (request: CommitAllRequest, context: CallContext): Observable<CommitAllReply> =>
    this.#coordinate((call) => this.#parts.coordinator.commitAll(request, context, call), true);
  commit = (request: CommitRequest, context: CallContext): Observable<CommitReply> =>
    this.#coordinate((call) => this.#parts.coordinator.commit(request, context, call), true);

  /**
   * Streams changes to this replica's copy of a row (row-watch.ts). Never completes. Errors: WATCH_LIMIT, REQUEST_INVALID; and if another
   * replica may serve the stream: STORE_NOT_REPLICA, STORE_QUORUM_UNAVAILABLE, STORE_DRAINING, and the errors of a read.
   */
  watch = (request: WatchRequest, _context: CallContext, demand: Demand = UNLIMITED_DEMAND): Observable<WatchEvent> =>
    this.#whenKnown(() => this.#parts.watches.watch(request, demand));

  /** Before a clean stop: subscribers continue at other replicas. */
  endWatches(): void {
    this.#parts.watches.end(new TriptychError('STORE_DRAINING', `${this.id} is about to stop`, { node: this.id }));
  }

  peer = (request: PeerRequest, _context: CallContext): Observable<PeerReply> => {
    if ('from' in request) this.#parts.detector.requestReceived(request.from);
    return isFenced(request) ? this.#whenKnown(() => this.#parts.answers.answer(request)) : this.#parts.answers.answer(request);
  };

  ring = (): RingReply => this.options.view.describe();

  count = (request: CountRequest): CountReply => this.#parts.counts.answer(request);

  /** Errors: STORE_NOT_SYNCED while rows may be missing here; see scanRows. */
  scan = (request: ScanRequest): ScanReply => {
    const slots = new Uint8Array(SLOT_COUNT).fill(1, request.fromSlot, request.toSlot);
    if (!this.#parts.slotSync.hasVoteForAll(slots))
      throw new TriptychError('STORE_NOT_SYNCED', 'this node does not have all rows yet', { node: this.id });
    return scanRows(this.#parts.rows, request);
  };

  /** A row as this replica has it on disk, for an administrator. Of a long row only the first items. */
  heldRow(key: RowKey): HeldRow {
    return heldRow(this.#parts.rows, key, this.#parts.slotSync.hasVote(key));
  }

  /** Accepts what the other replicas still hold of a damaged row as complete (RowRebuild). Settles with an error if it is not damaged. */
  acceptRow(key: RowKey, settle: (error?: Error) => void): void {
    if (this.#parts.rows.header(key).isDamaged) this.#parts.rebuild.accept(key, settle);
    else settle(new TriptychError('REQUEST_INVALID', `row ${key.row} of ${key.table} is not damaged on this node`));
  }

  /** Clears this node's report that acknowledged writes may have been lost (`stats().slotSync.possibleLoss`). */
  dismissPossibleLoss(settled: (error?: Error) => void): void {
    this.#parts.slotSync.possibleLoss.dismiss(settled);
  }

  /** Slots of this node that wait for their sync. */
  get waitingSlots(): number {
    return this.#parts.slotSync.waitingSlots;
  }

  /**
   * Whether all of the given slots are synced.
   * @param slots one entry per slot of the ring; 1 selects the slot
   */
  hasVoteForAll(slots: Uint8Array): boolean {
    return this.#parts.slotSync.hasVoteForAll(slots);
  }

  /** Whether this node's disk is the one that its peers remember. Unknown just after a start. */
  get standing(): Standing {
    return this.#parts.witness.standing;
  }

  /** Before a clean stop: tells peers how far this node's log is. */
  farewell(): void {
    this.#parts.witness.announceStop();
  }

  /**
   * Withholds this node's vote for some slots of the ring until they are synced from other replicas. For slots that the node gains, or
   * regains with old rows still on disk. It must not serve them before `settled`, when this is durable.
   */
  syncSlots(
    slots: Iterable<number>,
    reason: Extract<UnsyncedReason, 'joining' | 'regained'>,
    settled: (error?: Error) => void = () => {},
  ): void {
    this.#parts.slotSync.markUnsynced(slots, reason, { settled });
  }

  onSynced(listener: () => void): Cancel {
    return this.#parts.slotSync.onSynced(listener);
  }

  stats(): StoreNodeStats {
    return this.#parts.stats();
  }

  /** Stops all background work. The caller closes the engine. */
  stop(): void {
    this.#parts.stop();
  }

  #coordinate<T>(begin: (call: ClientCall<T>) => void, isCommit = false): Observable<T> {
    const { operations, witness } = this.#parts;
    return operations.run<T>(
      (call) => (witness.isHoldingRequests ? call.onCancel(witness.whenKnown(() => call.attempt(begin))) : begin(call)),
      isCommit,
    );
  }

  /** Just after a start, requests wait until the peers have said whether they know this node's disk. */
  #whenKnown<T>(begin: () => Observable<T>): Observable<T> {
    if (!this.#parts.witness.isHoldingRequests) return begin();
    return new Observable((subscriber) => {
      const cancel = this.#parts.witness.whenKnown(() => subscriber.add(begin().subscribe(subscriber)));
      return cancel;
    });
  }
}
