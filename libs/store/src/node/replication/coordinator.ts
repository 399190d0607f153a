/**
 * Coordinates client requests for the rows that this node replicates. Reads use a quorum, and writes take two calls.
 *
 * PREPARE changes no row: it only returns the operation's complete delta. COMMIT applies exactly those bytes, and may be sent to
 * any replica, any number of times, however late. An operation that is tried on two coordinators therefore remains one operation.
 * If each attempt minted its own dot (the unique id of an operation), an abandoned attempt could surface hours later and undo
 * newer writes (row model, "One operation, many attempts").
 *
 * Only a row's replicas can coordinate requests for it, because only they mint dots. Any other node responds with
 * STORE_NOT_REPLICA.
 *
 * Each method responds through its `call` argument. A method can also fail the call by throwing.
 */
import {
  ITEMS_AT_ONCE_MAX,
  TriptychError,
  type Achieved,
  type CallContext,
  type CommitAllReply,
  type CommitAllRequest,
  type CommitReply,
  type CommitRequest,
  type ConsistencyLevel,
  type GetReply,
  type GetRequest,
  type Item,
  type ListReply,
  type ListRequest,
  type NodeId,
  type Placement,
  type PrepareAllReply,
  type AddAllRequest,
  type PrepareBatchReply,
  type PrepareBatchRequest,
  type PrepareReply,
  type PrepareRequest,
  type RowKey,
  type RowReply,
  type ZoneId,
} from '@app/contracts';
import { InFlightMap } from '@app/time';
import { type HybridLogicalClock, readingAt } from '../../core/causality/hybrid-logical-clock.js';
import { encodeSeen, seenAfterPrepare, seenAfterRead, seenAfterWrite, type SeenRow } from '../../core/causality/seen-row.js';
import { replicasRequired, votesToRead } from '../../core/quorum/consistency-level.js';
import type { ShippedWrite } from '../../core/regions/shipment.js';
import { encodeDelta, isCell, type Delta, type LiveDelta } from '../../core/row/delta.js';
import { deltasOf, encodeBatch } from '../../core/row/prepared-batch.js';
import { isRowName } from '../../core/row/row-keys.js';
import { namesOf } from '../../core/row/row-names.js';
import type { TableSchema } from '../../core/row/table-schema.js';
import type { ClusterView, RowPlacement } from '../membership/cluster-view.js';
import type { FailureDetector } from '../membership/failure-detector.js';
import type { EveryRegion } from '../regions/every-region.js';
import type { ForeignSessions } from '../regions/foreign-sessions.js';
import type { DotMinter } from '../rows/dot-minter.js';
import { BatchPreparation, type BatchRead } from './batch-preparation.js';
import type { ClientCall } from './client-call.js';
import { DeltaPreparation, readsItemFirst, type FoundItem } from './delta-preparation.js';
import type { HintedHandoff } from './hinted-handoff.js';
import { QuorumRead, type QuorumAnswer, type QuorumReadPorts } from './quorum-read.js';
import { QuorumWrite, type QuorumWritePorts } from './quorum-write.js';
import {
  check,
  checkBatch,
  checkItem,
  checkItems,
  checkNewItem,
  checkNewItems,
  decodeRequestDelta,
  filterOf,
  pendingOf,
  readTermsOf,
  refuseLevel,
  writeTermsOf,
  type Terms,
} from './request-terms.js';
import { UnacknowledgedWrites } from '../rows/unacknowledged-writes.js';
import { notSynced, rowId, type Page } from '../rows/row-records.js';
import { mayBeSloppy } from './sloppy-quorum.js';
import { checkStaleCopy } from './stale-copy-check.js';

export interface CoordinatorPorts extends QuorumReadPorts, QuorumWritePorts {
  readonly checkWritable: (key: RowKey) => void;
  readonly isReadOnly: () => boolean;
  readonly hasRegions: () => boolean;
  readonly everyRegion: () => EveryRegion;
  readonly ship: (key: RowKey, deltas: readonly Delta[]) => void;
  readonly view: Pick<ClusterView, 'zone' | 'zoneOf' | 'placementOf' | 'replicasOf' | 'sparesOf' | 'replicationFactor'>;
  readonly hlc: HybridLogicalClock;
  readonly minter: DotMinter;
  readonly tables: ReadonlyMap<string, TableSchema>;
  readonly requestTable: (table: string) => boolean;
  readonly inReadOrder: (key: RowKey, others: readonly NodeId[]) => readonly NodeId[];
  readonly sessions: () => ForeignSessions;
  readonly storeAsStandIn: HintedHandoff['storeAsStandIn'];
  readonly detector: QuorumReadPorts['detector'] & Pick<FailureDetector, 'isDown'>;
}

export const LIST_LIMIT_MAX = 500;

interface ReplyBasis {
  readonly achieved: Achieved;
  readonly seen: SeenRow;
}

const replyOf = ({ achieved, seen }: ReplyBasis): RowReply => ({ achieved, seen: encodeSeen(seen) });

export class Coordinator {
  readonly #writes = new InFlightMap<string, QuorumWrite[]>();
  readonly #unacknowledged = new UnacknowledgedWrites();
  readonly #preparation: DeltaPreparation;
  readonly #batches: BatchPreparation;

  constructor(private readonly ports: CoordinatorPorts) {
    this.#preparation = new DeltaPreparation(ports);
    this.#batches = new BatchPreparation(ports.rows, this.#preparation);
  }

  /**
   * Reads one page of a row. Cancelling the call cancels the read. Fails with the errors of ListStore.list, STORE_NOT_REPLICA or
   * STORE_ROW_DAMAGED.
   */
  list(request: ListRequest, context: CallContext, call: ClientCall<ListReply>): void {
    const terms = readTermsOf(request, this.ports);
    check(
      Number.isInteger(request.limit) && request.limit >= 1 && request.limit <= LIST_LIMIT_MAX,
      `limit must be between 1 and ${LIST_LIMIT_MAX}`,
    );
    const isNextPage = request.after !== undefined;
    refuseLevel(
      terms.level === 'LINEARIZABLE' && (isNextPage || request.before !== undefined),
      'only the first page of a list can be LINEARIZABLE, because pages are read at different times',
    );
    const wanted = filterOf(request, terms.schema);
    check(
      request.fromEnd === undefined || (!isNextPage && wanted === undefined),
      'fromEnd cannot be combined with a cursor or a filter',
    );
    const { rows } = this.ports;
    const key = namesOf(request);
    const readValue = (): Page =>
      request.fromEnd ? rows.lastPage(key, request.limit, request.before) : rows.page(key, request.limit, request.after, wanted);
    this.#read(call, key, terms, this.#readLevel(key, terms), context, readValue, (answer) => {
      const { achieved, seen } = replyOf(this.#basisOf(terms, answer));
      const { items, more, lookedTo, fromEnd } = answer.value;
      const total = answer.row.itemCount;
      call.answer(
        lookedTo === undefined && fromEnd === undefined
          ? { items, more, total, achieved, seen }
          : { ...answer.value, total, achieved, seen },
      );
    });
  }

  /**
   * Reads several items from one state of the row. Cancelling the call cancels the read. Fails with the errors of ListStore.get,
   * STORE_NOT_REPLICA or STORE_ROW_DAMAGED.
   */
  get(request: GetRequest, context: CallContext, call: ClientCall<GetReply>): void {
    const terms = { ...readTermsOf(request, this.ports), isBasis: request.isBasis === true };
    checkItems(request.items);
    const readValue = (): (Item | null)[] => request.items.map((item) => this.ports.rows.item(request, item));
    this.#read(call, request, terms, this.#readLevel(request, terms), context, readValue, (answer) =>
      call.answer({ items: answer.value, ...replyOf(this.#basisOf(terms, answer)) }),
    );
  }

  /**
   * Responds with the operation's complete delta, or with the final result if there is nothing to write. Safe to retry and hedge.
   *
   * An add is skipped only if a quorum holds the item. An item found only on this replica may come from a failed add, or may have
   * been removed elsewhere already. Skipping the add in those cases would lose an acknowledged write.
   *
   * A skipped add leaves the item's timestamp and position unchanged. The item can still be removed afterwards by an earlier
   * remove, if that remove had an unknown outcome or was acknowledged at ONE. A store with regions never skips an add (G1).
   */
  prepare(request: PrepareRequest, context: CallContext, call: ClientCall<PrepareReply>): void {
    const terms = writeTermsOf(request, this.ports);
    const { level, seen } = terms;
    checkItem(request.item);
    this.#checkCanMint(request);
    const { operation } = request;
    if (operation.kind === 'add') checkNewItem({ value: operation.value, writtenAtMs: request.writtenAtMs });
    const pending = pendingOf(request, seen);
    // Later writes must be dated after the limit. The read below passes this time on to the other replicas.
    if (request.writtenBeforeMs !== undefined)
      this.ports.hlc.observe(readingAt(request.writtenBeforeMs), this.ports.clock.wallMs());
    const answer = (found: FoundItem | null, { achieved, seen: before }: ReplyBasis, latest?: readonly LiveDelta[]): void => {
      const { delta, item } = this.#preparation.prepare(request, terms, pending, found, latest);
      const after = delta === null ? before : seenAfterPrepare(before, delta);
      const reply = { achieved, seen: encodeSeen(after), delta: delta === null ? null : encodeDelta(delta), item };
      call.answer(request.writtenBeforeMs === undefined ? reply : { ...reply, isLimited: true });
    };
    // Adding a new item depends on no existing state, unless it is placed relative to another item, so the add is prepared
    // without a read. There are three exceptions. A write that must be ordered after all earlier writes needs the read, and so
    // does a session from another region (G3) or EACH_QUORUM (G6). The read also runs if too few replicas appear to be up, so that the write is
    // rejected now, before it has had any effect.
    const sessions = this.ports.sessions();
    const latest =
      operation.kind === 'add' && !isRelative(operation.placement)
        ? this.ports.rows.latestVersions(namesOf(request), request.item)
        : undefined;
    const isNew = latest?.some(isCell) === false && !sessions.isForeign(seen) && !terms.everyRegion;
    if (isNew && !readsItemFirst(terms) && this.#seemsReachable(request, terms)) {
      return answer(null, { achieved: this.#achieved(level, [this.ports.self]), seen: sessions.adopted(terms) }, latest);
    }
    const readValue = (): Omit<FoundItem, 'row'> => {
      const { rows } = this.ports;
      return {
        item: rows.item(request, request.item),
        dots: operation.kind === 'remove' ? rows.versions(request, request.item).map(({ dot }) => dot) : [],
      };
    };
    // SESSION allows a read from a single replica, but the read behind a write needs a quorum.
    this.#read(call, request, terms, level === 'SESSION' ? 'QUORUM' : level, context, readValue, (read) =>
      answer({ ...read.value, row: read.row }, this.#basisOf(terms, read)),
    );
  }

  /**
   * Prepares the adds and removals of a batch after a single read. Each item gets its own delta and dot. Minting and writing in one
   * call would be cheaper, but a retry would then be a second operation (row model, "One operation, many attempts").
   */
  prepareBatch(request: PrepareBatchRequest, context: CallContext, call: ClientCall<PrepareBatchReply>): void {
    const terms = writeTermsOf(request, this.ports);
    this.#readBatch(call, request, checkBatch(request), terms, context, (read) => {
      const batch = encodeBatch(this.#batches.prepare(request, terms, read, false));
      call.answer({ batch, ...replyOf(this.#basisOf(terms, read)) });
    });
  }

  /** Like `prepareBatch`, for adds that are all accepted or all rejected. */
  prepareAll(request: AddAllRequest, context: CallContext, call: ClientCall<PrepareAllReply>): void {
    const terms = writeTermsOf(request, this.ports);
    refuseLevel(terms.level === 'ANY', 'ANY is not supported for batch adds');
    const { table, row, items, onlyIfNew = false } = request;
    checkNewItems(items);
    const names = items.map(({ item }) => item);
    this.#readBatch(call, request, names, terms, context, (read) => {
      const { achieved } = this.#basisOf(terms, read);
      if (onlyIfNew && read.value.some((versions) => versions.some(isCell))) return call.answer({ achieved, deltas: [] });
      const batch = this.#batches.prepare({ table, row, add: items, remove: [] }, { ...terms, isImport: true }, read, true);
      const deltas = deltasOf(batch).map((delta) => encodeDelta(delta));
      call.answer(onlyIfNew ? { achieved, deltas, areNew: true } : { achieved, deltas });
    });
  }

  /** The repairing read that precedes a batch (F4). */
  #readBatch(
    call: ClientCall<unknown>,
    request: RowKey,
    items: readonly string[],
    terms: Terms,
    context: CallContext,
    use: (read: QuorumAnswer<BatchRead['value']>) => void,
  ): void {
    const key = namesOf(request);
    this.#checkCanMint(key);
    const readVersions = (): BatchRead['value'] => this.ports.rows.versionsOfAll(key, items);
    this.#read(call, key, terms, terms.level === 'SESSION' ? 'QUORUM' : terms.level, context, readVersions, use);
  }

  /** Sends a prepared delta to all replicas. Cancelling the call only stops the wait; the write continues. */
  commit(request: CommitRequest, context: CallContext, call: ClientCall<CommitReply>): void {
    const terms = writeTermsOf(request, this.ports);
    const { schema, level } = terms;
    const seen = this.ports.sessions().beforeCommit(terms);
    const delta = decodeRequestDelta(request.delta);
    this.ports.checkWritable(request);
    // At ANY, one durable copy anywhere is enough, so a node that is not a replica stores the write as hints.
    if (level === 'ANY' && this.ports.view.placementOf(request) === null) return this.#storeHints(call, request, delta, seen);
    this.#replicate(
      call,
      namesOf(request),
      [delta],
      level,
      mayBeSloppy(schema, level) ? this.#sparesOf(request) : null,
      context,
      (achieved, isOnQuorum) => replyOf({ achieved, seen: seenAfterWrite(seen, delta, isOnQuorum, this.ports.hlc.last) }),
    );
  }

  commitAll(request: CommitAllRequest, context: CallContext, call: ClientCall<CommitAllReply>): void {
    const { level } = writeTermsOf(request, this.ports);
    refuseLevel(level === 'ANY', 'ANY is not supported for batch adds');
    const { deltas } = request;
    check(
      Array.isArray(deltas) && deltas.length >= 1 && deltas.length <= ITEMS_AT_ONCE_MAX,
      `a commit must contain 1 to ${ITEMS_AT_ONCE_MAX} writes`,
    );
    this.ports.checkWritable(request);
    this.#replicate(
      call,
      namesOf(request),
      deltas.map((bytes) => decodeRequestDelta(bytes)),
      level,
      null,
      context,
      (achieved) => ({ achieved }),
    );
  }

  /** Commits a write that another region has shipped. */
  commitShipped({ key, deltas }: ShippedWrite, context: CallContext, call: ClientCall<null>): void {
    check(isRowName(key.row) && deltas.length > 0, 'a shipped write must have a row name and a delta');
    this.ports.checkWritable(key);
    this.#replicate(call, namesOf(key), deltas, 'QUORUM', null, context, () => null, 'region');
  }

  #replicate<T>(
    call: ClientCall<T>,
    key: RowKey,
    deltas: readonly Delta[],
    level: ConsistencyLevel,
    spares: readonly NodeId[] | null,
    context: CallContext,
    reply: (achieved: Achieved, isOnQuorum: boolean) => T,
    origin: 'client' | 'region' = 'client',
  ): void {
    const placement = this.#placementOf(key);
    if (origin === 'client') this.ports.ship(key, deltas);
    const { hlc, clock } = this.ports;
    for (const delta of deltas) hlc.observe(delta.hlc, clock.wallMs());
    const id = rowId(key);
    const required = replicasRequired(level, this.ports.view.replicationFactor);
    const writes = this.#writes.get(id) ?? [];
    const write = new QuorumWrite(this.ports, key, deltas, placement, required, spares, context, (settled) => {
      writes.splice(writes.indexOf(write), 1);
      if (writes.length === 0) this.#writes.delete(id);
      if ('error' in settled) {
        for (const { dot } of deltas) this.#unacknowledged.add(key, dot);
        call.fail(settled.error);
      } else {
        const { replicas, isSloppy: sloppy } = settled;
        const result = reply(this.#achieved(level, replicas, { sloppy }), this.#isQuorum(required) && !sloppy);
        if (level !== 'EACH_QUORUM') return call.answer(result);
        this.ports.everyRegion().commit(call, key, deltas, context, () => call.answer(result));
      }
    });
    if (writes.push(write) === 1) this.#writes.set(id, writes);
    write.start();
  }

  #storeHints(call: ClientCall<CommitReply>, request: CommitRequest, delta: Delta, seen: SeenRow): void {
    const owners = this.ports.view.replicasOf(request);
    let [left, keptCount] = [owners.length, 0];
    for (const owner of owners) {
      this.ports.storeAsStandIn(owner, request, delta, request.delta, (isKept) => {
        if (isKept) keptCount++;
        if (--left > 0) return;
        if (keptCount === 0)
          return call.fail(
            new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no room to store the write as a hint', { needed: 1, alive: 0 }),
          );
        const after = seenAfterWrite(seen, delta, false, this.ports.hlc.last);
        call.answer(replyOf({ achieved: this.#achieved('ANY', [], { sloppy: true }), seen: after }));
      });
    }
  }

  /**
   * Stops counting the local copy towards the quorum of any in-flight write to the damaged row. Also switches to a fresh actor.
   */
  rowDamaged(key: RowKey): void {
    this.ports.minter.renewActor();
    for (const write of [...(this.#writes.get(rowId(key)) ?? [])]) write.ownCopyDamaged();
  }

  /**
   * Upgrades a SESSION read to QUORUM if this node has a write to the row that is still in flight or that failed to reach a
   * quorum. This replica may hold the only copy of that write. If a session saw the write and this zone were then cut off, every
   * other zone would respond with STORE_SESSION_AHEAD. The upgrade does not cover writes at ONE or ANY, or writes from before a
   * restart.
   */
  #readLevel(key: RowKey, { level }: Terms): ConsistencyLevel {
    return level === 'SESSION' && (this.#writes.has(rowId(key)) || this.#unacknowledged.has(key)) ? 'QUORUM' : level;
  }

  #read<T>(
    call: ClientCall<unknown>,
    key: RowKey,
    terms: Terms,
    level: ConsistencyLevel,
    context: CallContext,
    readValue: () => T,
    use: (answer: QuorumAnswer<T>) => void,
  ): void {
    if (terms.everyRegion) {
      this.#placementOf(key);
      const readHere = (then: typeof use) =>
        this.#read(call, key, { ...terms, everyRegion: false }, level, context, readValue, then);
      return this.ports.everyRegion().read(call, key, level === 'ALL' ? 'ALL' : 'QUORUM', context, readHere, use);
    }
    const sessions = this.ports.sessions();
    if (!sessions.mayFetch(key, terms)) return this.#readInRegion(call, key, terms.seen, level, context, readValue, use);
    sessions.read(
      call,
      key,
      terms,
      context,
      (seen, then) => this.#readInRegion(call, key, seen, level, context, readValue, then),
      use,
    );
  }

  #readInRegion<T>(
    call: ClientCall<unknown>,
    key: RowKey,
    seen: SeenRow,
    level: ConsistencyLevel,
    context: CallContext,
    readValue: () => T,
    use: (answer: QuorumAnswer<T>) => void,
  ): void {
    const {
      view: { replicationFactor: copies },
      inReadOrder,
    } = this.ports;
    const placement = this.#placementOf(key);
    const others = inReadOrder(key, placement.others);
    const asked = others === placement.others ? placement : { ...placement, others };
    const demand = {
      votes: votesToRead(level, copies, seen),
      copies,
      seen: seen.context,
      isLinearizable: level === 'LINEARIZABLE',
    };
    const read = new QuorumRead<T>(this.ports, key, asked, demand, context, readValue, (settled) => {
      if ('error' in settled) return call.fail(settled.error);
      const { row, votes } = settled.answer;
      if (this.#isQuorum(votes)) this.#unacknowledged.onQuorum(key, row.context);
      call.attempt(() => use(settled.answer));
    });
    if (level === 'SESSION' && this.ports.isReadOnly() && demand.votes === 1)
      return this.#readUnlessStale(call, key, placement, context, read);
    call.onCancel(() => read.cancel());
    read.start();
  }

  /** On a read-only node, fails a SESSION read if the other replicas have newer data, so that the client uses one of them. */
  #readUnlessStale<T>(
    call: ClientCall<unknown>,
    key: RowKey,
    placement: RowPlacement,
    context: CallContext,
    read: QuorumRead<T>,
  ): void {
    const { self, view } = this.ports;
    const cancelCheck = checkStaleCopy(
      this.ports,
      key,
      placement,
      replicasRequired('QUORUM', view.replicationFactor),
      context,
      (isStale) => {
        if (isStale)
          call.fail(
            new TriptychError('STORE_READ_ONLY', `the disk of ${self} has failed, and the row has changed since`, { node: self }),
          );
        else read.start();
      },
    );
    call.onCancel(() => {
      cancelCheck();
      read.cancel();
    });
  }

  /**
   * Checks that this node can mint dots for the row.
   * @throws STORE_NOT_REPLICA, STORE_NOT_SYNCED, STORE_READ_ONLY
   */
  #checkCanMint(key: RowKey): void {
    this.#placementOf(key);
    this.ports.checkWritable(key);
    if (!this.ports.hasVote(key)) throw notSynced(key);
  }

  #placementOf(key: RowKey): RowPlacement {
    const placement = this.ports.view.placementOf(key);
    if (placement === null) {
      throw new TriptychError('STORE_NOT_REPLICA', `${this.ports.self} is not a replica of row ${key.row}`, {
        node: this.ports.self,
      });
    }
    return placement;
  }

  #sparesOf(key: RowKey): NodeId[] {
    return this.ports.view.sparesOf(key).filter((node) => !this.ports.detector.isDown(node));
  }

  /** Estimates whether enough replicas or stand-ins are up. Only their responses can confirm it. */
  #seemsReachable(key: RowKey, { schema, level }: Terms): boolean {
    const { self, detector } = this.ports;
    const { sets, others } = this.#placementOf(key);
    let alive = Infinity;
    for (const set of sets) {
      let count = 0;
      for (const node of set) if (node === self || !(detector.isDown(node) || detector.isSilent(node, others))) count++;
      alive = Math.min(alive, count);
    }
    const spares = mayBeSloppy(schema, level) ? this.#sparesOf(key).length : 0;
    return alive + spares >= replicasRequired(level, this.ports.view.replicationFactor);
  }

  #achieved(level: ConsistencyLevel, replicas: readonly NodeId[], more: Partial<Achieved> = {}): Achieved {
    const { self, view } = this.ports;
    const { zone, replicationFactor } = view;
    const zones: ZoneId[] = [];
    for (const replica of replicas) {
      const its = view.zoneOf(replica);
      if (!zones.includes(its)) zones.push(its);
    }
    const { repaired = false, hedged = false, versions = 0, fallback = false, tokenAhead = false, sloppy = false } = more;
    return {
      level,
      node: self,
      zone,
      replicas,
      zones,
      replicationFactor,
      repaired,
      hedged,
      versions,
      fallback,
      tokenAhead,
      sloppy,
    };
  }

  #basisOf(
    terms: Terms,
    { row, replicas, votes, versions, repaired, hedged, isSessionAhead }: QuorumAnswer<unknown>,
  ): ReplyBasis {
    const { level } = terms;
    const after = seenAfterRead(this.ports.sessions().adopted(terms), row, this.#isQuorum(votes), this.ports.hlc.last);
    return { achieved: this.#achieved(level, replicas, { versions, repaired, hedged, tokenAhead: isSessionAhead }), seen: after };
  }

  #isQuorum(votes: number): boolean {
    return votes >= replicasRequired('QUORUM', this.ports.view.replicationFactor);
  }
}

const isRelative = (placement: Placement | undefined): boolean => typeof placement === 'object';
