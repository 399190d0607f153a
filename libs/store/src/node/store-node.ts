/**
 * The API that a store node offers to clients, peers and administrators. The components that do the work are in node-parts.ts.
 * startNode (server/start-node.ts) runs a node over TCP and LMDB.
 */
import { defer, type Observable, throwError } from 'rxjs';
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
  IndexReply,
  IndexRequest,
  JournalPartReply,
  JournalRequest,
  ListReply,
  ListRequest,
  NodeId,
  OwnersReply,
  OwnersRequest,
  PrepareAllReply,
  PrepareBatchReply,
  PrepareBatchRequest,
  PrepareReply,
  PrepareRequest,
  RingReply,
  RowKey,
  ScanReply,
  ScanRequest,
  WaitReply,
  WaitRequest,
  WatchEvent,
  WatchRequest,
} from '@app/contracts';
import type { Cancel } from '@app/time';
import type { NodeRestoreState } from '../core/backup/restore-messages.js';
import type { UnsyncedReason } from '../core/sync/unsynced-slots.js';
import type { SystemRowOf } from '../core/row/system-rows.js';
import type { RegionReply, RegionRequest } from '../ports/region-transport.js';
import type { PeerReply, PeerRequest } from '../ports/transport.js';
import { answerRestore } from './backup/answer-restore.js';
import { journalsOf, type NodeParts, startParts, statsOf, stopParts } from './node-parts.js';
import { isObsoleteHint } from './replication/hinted-handoff.js';
import type { StoreNodeOptions } from './store-node-options.js';
import type { StoreNodeStats } from './store-node-stats.js';
import type { ClusterMembers } from './membership/cluster-members.js';
import type { RegionParts } from './regions/region-parts.js';
import type { ChangeAnswer } from './membership/member-changes.js';
import { activateOverflow } from './membership/activate-overflow.js';
import { declareIndex, withoutIndex } from './owners/declare-index.js';
import { listOwners } from './owners/list-owners.js';
import { heldRow } from './rows/held-row.js';
import type { ClientCall } from './replication/client-call.js';
import { isFenced } from './replication/peer-calls.js';
import type { ReplicaRoom } from './admission/replica-room.js';
import type { WriteAdmission } from './admission/write-admission.js';
import type { RowStore } from './rows/row-store.js';
import { UNLIMITED_DEMAND, type Demand } from './rows/row-watch.js';
import { trustedCaller, type WaitingCaller } from './rows/waiting-calls.js';
import type { RowSummary } from './summary/row-summary.js';
import type { DirectoryStatus } from './membership/witness.js';
import type { Scheduler, WorkKind } from '../ports/scheduler.js';
import { beginLater } from './background/begin-later.js';
import { ColdRows } from './rows/cold-rows.js';
import {
  checkCommitAll,
  checkContext,
  checkCount,
  checkGet,
  checkIndex,
  checkJournal,
  checkList,
  checkOwners,
  checkPrepare,
  checkPrepareAll,
  checkPrepareBatch,
  checkRowRequest,
  checkScan,
  checkWait,
} from './input/client-requests.js';
import { checkRowKey } from './input/fields.js';
import { checkPeerRequest, checkRegionRequest } from './input/node-requests.js';

/**
 * The peer requests that wait for the scheduler as a whole. Those that read many rows get their slices from the walker, and requests
 * for single rows are paced by their sender.
 */
const BULK_REQUESTS: ReadonlyMap<PeerRequest['kind'], WorkKind> = new Map([
  ['hints', 'hints'],
  ['tree', 'anti-entropy'],
  ['slots', 'rebuild'],
]);

export class StoreNode {
  readonly #parts: NodeParts;
  readonly #coldRows: ColdRows;
  #rejectionOf: ((table: string) => TriptychError | null) | null = null;

  constructor(private readonly options: StoreNodeOptions) {
    this.#coldRows = new ColdRows(options.engine.prefetcher);
    this.#parts = startParts(options, this.list);
  }

  /** @internal */
  get scheduler(): Scheduler {
    return this.#parts.scheduler;
  }

  /** @internal */
  get room(): ReplicaRoom {
    return this.#parts.room;
  }

  /** @internal */
  get admission(): WriteAdmission {
    return this.#parts.admission;
  }

  get rows(): RowStore {
    return this.#parts.rows;
  }

  get summary(): RowSummary {
    return this.#parts.summary;
  }

  get members(): ClusterMembers {
    return this.#parts.members;
  }

  get regions(): RegionParts {
    return this.#parts.regions;
  }

  hasTable = (table: string): boolean => this.#parts.hasTable(table);

  /** @internal */
  get systemRowOf(): SystemRowOf {
    return this.#parts.systemRowOf;
  }

  get id(): NodeId {
    return this.options.view.self;
  }

  list = (request: ListRequest, context: CallContext): Observable<ListReply> =>
    invalid(request, checkList) ??
    this.#coordinate(request, context, (call) => this.#parts.coordinator.list(request, context, call), 'read');
  get = (request: GetRequest, context: CallContext): Observable<GetReply> =>
    invalid(request, checkGet) ??
    this.#coordinate(request, context, (call) => this.#parts.coordinator.get(request, context, call), 'read');
  prepare = (request: PrepareRequest, context: CallContext): Observable<PrepareReply> =>
    invalid(request, checkPrepare) ??
    this.#prepare(request, context, (call) => this.#parts.coordinator.prepare(request, context, call));
  prepareBatch = (request: PrepareBatchRequest, context: CallContext): Observable<PrepareBatchReply> =>
    invalid(request, checkPrepareBatch) ??
    this.#prepare(request, context, (call) => this.#parts.coordinator.prepareBatch(request, context, call));
  prepareAll = (request: AddAllRequest, context: CallContext): Observable<PrepareAllReply> => {
    const begin = (): Observable<PrepareAllReply> =>
      this.#prepare(request, context, (call) => this.#parts.coordinator.prepareAll(request, context, call));
    return invalid(request, checkPrepareAll) ?? (context.priority === 'background' ? this.#inSlice('import', begin) : begin());
  };
  commitAll = (request: CommitAllRequest, context: CallContext): Observable<CommitAllReply> =>
    invalid(request, checkCommitAll) ??
    this.#coordinate(request, context, (call) => this.#parts.coordinator.commits.commitAll(request, context, call), 'commit');
  commit = (request: CommitRequest, context: CallContext): Observable<CommitReply> =>
    invalid(request, checkRowRequest) ??
    this.#coordinate(
      request,
      context,
      (call) => this.#parts.coordinator[request.decree === undefined ? 'commits' : 'conditions'].commit(request, context, call),
      'commit',
    );

  /**
   * Streams changes to this replica's copy of a row (row-watch.ts), and never completes. Fails with WATCH_LIMIT or
   * REQUEST_INVALID, or with an error after which another replica may serve the stream: STORE_NOT_REPLICA,
   * STORE_QUORUM_UNAVAILABLE, STORE_DRAINING or a read error.
   */
  watch = (request: WatchRequest, _context: CallContext, demand: Demand = UNLIMITED_DEMAND): Observable<WatchEvent> =>
    invalid(request, checkRowKey) ??
    this.#rejection(request, true) ??
    this.#whenKnown(() => this.#parts.watches.watch(request, demand));

  /**
   * Rejects new client reads, writes and watches of each table for which `rejectionOf` returns an error. Peer and restore requests
   * are still served. Pass null to serve all clients again.
   */
  rejectClients(rejectionOf: ((table: string) => TriptychError | null) | null): void {
    this.#rejectionOf = rejectionOf;
  }

  /** Returns an error while clients of any table are rejected. The rows may then be incomplete, so they must not be backed up. */
  backupRejection(): TriptychError | null {
    if (this.isStoreLost)
      return new TriptychError('STORE_NOT_SYNCED', `${this.id} has started without its store`, { node: this.id });
    const errors = this.options.tables.map(({ name }) => this.#rejectionError({ table: name, row: '' }, false));
    return errors.find((error) => error) ?? null;
  }

  /** Responds to a request of a restore into the running cluster (answer-restore.ts). */
  restore = (request: unknown): Observable<NodeRestoreState | null> => answerRestore(this.#parts, this.ring, request);

  /** Ends all watch streams and waiting calls before a clean stop, so that subscribers resume on other replicas. */
  endWatches(): void {
    const draining = new TriptychError('STORE_DRAINING', `${this.id} is about to stop`, { node: this.id });
    this.#parts.watches.end(draining);
    this.#parts.waits.end(draining);
  }

  peer = (request: PeerRequest, context: CallContext): Observable<PeerReply> => {
    const invalid$ = invalid(request, checkPeerRequest);
    if (invalid$ !== null) return invalid$;
    if ('from' in request) this.#parts.detector.requestReceived(request.from);
    const { answers, room } = this.#parts;
    if (request.kind === 'ping' && request.isAtReserve !== undefined) room.heard(request.from, request.isAtReserve);
    // Every read begins with a digest, also that of a background job.
    if (room.isSpent && 'table' in request && (request.kind === 'digest' || context.priority !== 'background'))
      room.used(request);
    if (!isFenced(request)) return answers.answer(request);
    const reply$ = this.#whenKnown(() => answers.answer(request, context.deadlineMs));
    if ('table' in request) return this.#forRow(request, context, reply$);
    // A relay has the form of hints, but has a client's priority and must not wait (F24).
    const kind = request.kind === 'hints' && context.priority !== 'background' ? undefined : BULK_REQUESTS.get(request.kind);
    return kind === undefined ? reply$ : this.#inSlice(kind, () => reply$);
  };

  /** Responds to a node of another region. The caller must have verified that node's `clusterId`. */
  region = (clusterId: string, request: RegionRequest, context: CallContext): Observable<RegionReply> =>
    invalid(request, checkRegionRequest) ??
    this.#whenKnown(() => this.#parts.regions.answers.answer(clusterId, request, context));

  ring = (): RingReply => ({ ...this.options.view.describe(), wallMs: this.options.clock.wallMs() });

  count = (request: CountRequest): CountReply => {
    checkCount(request);
    return this.#parts.containment.attempt(() => this.#parts.summary.count(request));
  };

  /** Emits a page of local rows, which it reads in the background. Fails with STORE_NOT_SYNCED if a slot may be missing rows. */
  scan = (request: ScanRequest): Observable<ScanReply> => invalid(request, checkScan) ?? this.#parts.listings.scan(request);

  /** See activate-overflow.ts. @internal */
  activateOverflow = (by: string): Observable<object> =>
    activateOverflow(this.members, this.regions.links, by, this.options.clock.wallMs());

  /** Makes the cluster index a list. Fails with INDEX_NOT_READY if the members cannot agree on that yet. @internal */
  declareIndex = (request: IndexRequest, by: string): Observable<IndexReply> =>
    invalid(request, checkIndex) ??
    // A new epoch would interrupt a restore.
    this.#rejection({ table: request.table, row: '' }, false) ??
    declareIndex(this.members, request, by, this.options.clock.wallMs());

  /** Ends the index of a list on every node. @internal */
  dropIndex(list: string, by: string, timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    this.members.amend((now) => withoutIndex(now, list, by, this.options.clock.wallMs()), timeoutMs, settle);
  }

  /** Emits a page of the local rows that may hold an item (list-owners.ts). @internal */
  owners = (request: OwnersRequest): Observable<OwnersReply> =>
    invalid(request, checkOwners) ??
    this.#rejection({ table: request.table, row: '' }, true) ??
    this.#whenKnown(() => listOwners(this.#parts, request));

  /** Reads this node's journal of a list (change-journals.ts). @internal */
  journal = (request: JournalRequest, application: string | null = null): Observable<JournalPartReply[]> =>
    invalid(request, checkJournal) ??
    defer(() => this.#parts.containment.attempt(() => journalsOf(this.#parts).read(request, application)));

  /** Emits once a row, a journal or the epoch differs from the request, or its time is over (waiting-calls.ts). @internal */
  wait = (request: WaitRequest, caller: WaitingCaller = trustedCaller()): Observable<WaitReply> =>
    invalid(request, checkWait) ?? this.#parts.waits.wait(request, caller);

  /** Returns this replica's durable copy of a row, for diagnostics. A long row is truncated to its first items. */
  heldRow(key: RowKey): HeldRow {
    checkRowKey(key);
    return heldRow(this.#parts.rows, key, this.#parts.slotSync.hasVote(key));
  }

  /**
   * Rebuilds a damaged row from what the reachable replicas still hold (RowRebuild.accept). A quarantined copy is discarded
   * first. Fails if the row is neither damaged nor quarantined.
   */
  acceptRow(key: RowKey, settle: (error?: Error) => void): void {
    checkRowKey(key);
    if (this.#parts.rows.isQuarantined(key)) this.#parts.rows.discard(key);
    if (this.#parts.rows.header(key).isDamaged) this.#parts.rebuild.accept(key, settle);
    else settle(new TriptychError('REQUEST_INVALID', `row ${key.row} of ${key.table} is not damaged on this node`));
  }

  /** Clears this node's report that acknowledged writes may have been lost (`stats().slotSync.possibleLoss`). */
  dismissPossibleLoss(settled: (error?: Error) => void): void {
    this.#parts.slotSync.possibleLoss.dismiss(settled);
  }

  /** Whether this node lacks rows because of a lost disk, and has found no replica that still has its disk. @internal */
  get isStoreLost(): boolean {
    return this.#parts.witness.isStoreLost || this.#parts.slotSync.hasLostSlots;
  }

  /** Stops waiting for lost disks, so that their rows are served empty. @internal */
  acceptLoss(): void {
    this.#parts.witness.acceptLoss();
    this.#parts.slotSync.acceptLoss();
  }

  /** Number of this node's slots that are not synced yet. */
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

  /** Whether this node's disk is the one that its peers remember. `unknown` right after startup. */
  get standing(): DirectoryStatus {
    return this.#parts.witness.status;
  }

  /** Reports this node's log position to its peers before a clean stop. */
  farewell(): void {
    this.#parts.witness.announceStop();
  }

  /**
   * Withholds this node's vote for the given slots until they are synced from other replicas. Use this for slots that the node
   * gains, or regains with old rows still on disk. The node must not serve the slots until `settled` reports that the change is
   * durable.
   */
  syncSlots(
    slots: Iterable<number>,
    reason: Extract<UnsyncedReason, 'joining' | 'regained'>,
    settled: (error?: Error) => void = () => {},
  ): void {
    this.#parts.slotSync.markUnsynced(slots, reason, { settled });
  }

  /** Limits the rate at which this node fetches slots, in bytes per second before compression. Infinity removes the limit. */
  setRebuildRate(bytesPerSecond: number): void {
    this.#parts.slotSync.setRate(bytesPerSecond);
  }

  /** Discards the hints that name a removed item. Calls `done` unless the storage fails. */
  discardObsoleteHints(done: () => void): void {
    this.#parts.handoff.discard((key, delta) => isObsoleteHint(this.#parts.rows, key, delta), done);
  }

  /** Deletes the index entries that damage has left behind. Calls `done` unless the storage fails. @internal */
  removeOrphans(done: () => void): void {
    this.#parts.indexUpkeep.removeOrphans(done);
  }

  onSynced(listener: () => void): Cancel {
    return this.#parts.slotSync.onSynced(listener);
  }

  stats(): StoreNodeStats {
    return statsOf(this.#parts);
  }

  /** Stops all background work. The caller closes the engine. */
  stop(): void {
    stopParts(this.#parts);
  }

  #rejectionError(key: RowKey, isRead: boolean): TriptychError | null {
    return this.#rejectionOf?.(key.table) ?? this.#parts.regions.clientRejection(key, isRead);
  }

  #rejection(key: RowKey, isRead: boolean): Observable<never> | null {
    const error = this.#rejectionError(key, isRead);
    return error && throwError(() => error);
  }

  /**
   * Adds `waitingSlots` to a rejection if the node is rebuilding. Clients then prefer other coordinators (node-health.ts). A node
   * that has only restarted omits the field, so that clients do not avoid it.
   */
  #prepare<T>(key: RowKey, context: CallContext, begin: (call: ClientCall<T>) => void): Observable<T> {
    const beginOrExplain = (call: ClientCall<T>): void => {
      try {
        begin(call);
      } catch (error) {
        if (!(error instanceof TriptychError) || error.code !== 'STORE_NOT_SYNCED') throw error;
        const { waitingSlots } = this;
        throw waitingSlots === 0 ? error : new TriptychError(error.code, error.message, { ...error.details, waitingSlots });
      }
    };
    return this.#coordinate(key, context, beginOrExplain, 'prepare');
  }

  #coordinate<T>(
    key: RowKey,
    context: CallContext,
    begin: (call: ClientCall<T>) => void,
    step: 'read' | 'prepare' | 'commit',
  ): Observable<T> {
    const rejection$ = invalid(context, checkContext) ?? this.#rejection(key, step === 'read');
    if (rejection$ !== null) return rejection$;
    const { operations, witness, room } = this.#parts;
    if (room.isSpent) room.used(key);
    const reply$ = operations.run<T>(
      (call) => (witness.isHoldingRequests ? call.onCancel(witness.whenKnown(() => call.attempt(begin))) : begin(call)),
      step === 'commit',
    );
    return this.#forRow(key, context, reply$);
  }

  /** Makes background work yield to a client's request, and starts any request once its row is in memory. */
  #forRow<T>(key: RowKey, { priority }: CallContext, reply$: Observable<T>): Observable<T> {
    if (priority !== 'background') this.#parts.scheduler.requestArrived();
    if (!this.#coldRows.mayBeCold(key)) return reply$;
    return beginLater(
      (ready) => this.#coldRows.load(key, ready),
      () => reply$,
    );
  }

  #inSlice<T>(kind: WorkKind, begin: () => Observable<T>): Observable<T> {
    return beginLater((ready) => this.scheduler.run(kind, ready), begin);
  }

  /** Holds requests after startup until the peers have reported whether they recognise this node's disk. */
  #whenKnown<T>(begin: () => Observable<T>): Observable<T> {
    const { witness } = this.#parts;
    return witness.isHoldingRequests ? beginLater((ready) => witness.whenKnown(ready), begin) : begin();
  }
}

/** Returns the failure of a request that does not pass its check, or null. */
function invalid<Request>(request: Request, check: (request: Request) => void): Observable<never> | null {
  try {
    check(request);
    return null;
  } catch (error) {
    return throwError(() => error);
  }
}
