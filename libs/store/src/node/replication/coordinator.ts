/**
 * Coordinates client requests for the rows that this node replicates. Reads use a quorum, and writes take two calls.
 *
 * PREPARE changes no row: it only returns the operation's complete delta. COMMIT (commits.ts) applies exactly those bytes, and may
 * be sent to any replica, any number of times. An operation that is tried on two coordinators therefore remains one
 * operation. If each attempt minted its own dot (the unique id of an operation), an abandoned attempt could surface hours
 * later and undo newer writes (row model, "One operation, many attempts").
 *
 * Only a row's replicas can coordinate requests for it, because only they mint dots. Any other node responds with
 * STORE_NOT_REPLICA.
 *
 * Each method responds through its `call` argument. A method can also fail the call by throwing.
 */
import type {
  CallContext,
  GetReply,
  GetRequest,
  Item,
  ListReply,
  ListRequest,
  Placement,
  PrepareAllReply,
  AddAllRequest,
  PrepareBatchReply,
  PrepareBatchRequest,
  PrepareReply,
  PrepareRequest,
  RowKey,
} from '@app/contracts';
import type { CausalContext } from '../../core/causality/causal-context.js';
import { readingAt } from '../../core/causality/hybrid-logical-clock.js';
import { encodeSeen, seenAfterPrepare, seenAfterRead } from '../../core/causality/seen-row.js';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import { operationAddsData } from '../../core/row/adds-data.js';
import { encodeDelta, isCell, isUpdate, type LiveDelta } from '../../core/row/delta.js';
import { deltasOf, encodeBatch } from '../../core/row/prepared-batch.js';
import { lastWrittenAtMs } from '../../core/row/refresh.js';
import { namesOf } from '../../core/row/row-names.js';
import { endingWith } from '../../core/row/superseded-dots.js';
import { ConditionalWrites, type ConditionPorts } from '../conditions/conditional-writes.js';
import { decodeRequestSeen } from '../input/client-state.js';
import { BatchPreparation, type BatchRead } from './batch-preparation.js';
import type { ClientCall } from './client-call.js';
import { Commits } from './commits.js';
import {
  achievedBy,
  type CoordinatorPorts,
  isQuorum,
  placementOf,
  type ReplyBasis,
  replyOf,
  requireUpdates,
  sparesOf,
} from './coordinator-ports.js';
import { Reads } from './reads.js';
import { DeltaPreparation, foundItem, readsItemFirst, type FoundItem, type PreparedWrite } from './delta-preparation.js';
import type { QuorumAnswer } from './quorum-read.js';
import { filterOf, pendingOf, resolveRead, refuseLevel, resolveWrite, type ResolvedRequest } from './resolved-request.js';
import { notSynced, type Page } from '../rows/row-records.js';
import { mayBeSloppy } from './sloppy-quorum.js';
import { prepareUpdate } from './update-preparation.js';

export class Coordinator {
  readonly commits: Commits;
  readonly conditions: ConditionalWrites;
  readonly #reads: Reads;
  readonly #preparation: DeltaPreparation;
  readonly #batches: BatchPreparation;

  constructor(
    private readonly ports: CoordinatorPorts,
    conditions: ConditionPorts,
  ) {
    this.commits = new Commits(ports);
    this.conditions = new ConditionalWrites({ ...ports, ...conditions });
    this.#reads = new Reads(ports);
    this.#preparation = new DeltaPreparation(ports);
    this.#batches = new BatchPreparation(ports.rows, this.#preparation);
  }

  /**
   * Reads one page of a row. Cancelling the call cancels the read. Fails with the errors of ListStore.list, STORE_NOT_REPLICA or
   * STORE_ROW_DAMAGED.
   */
  list(request: ListRequest, context: CallContext, call: ClientCall<ListReply>): void {
    const resolved = resolveRead(request, this.ports);
    const isNextPage = request.after !== undefined;
    refuseLevel(
      resolved.level === 'LINEARIZABLE' && (isNextPage || request.before !== undefined),
      'only the first page of a list can be LINEARIZABLE, because pages are read at different times',
    );
    const wanted = filterOf(request, resolved.schema);
    const { rows } = this.ports;
    const key = namesOf(request);
    const readPage = (): Page =>
      request.fromEnd ? rows.lastPage(key, request.limit, request.before) : rows.page(key, request.limit, request.after, wanted);
    let readValue: () => Page & Pick<ListReply, 'hidden' | 'changed'> = readPage;
    if (request.forLimits) readValue = () => this.#withLastWrites(key, readPage());
    else if (request.withHidden && resolved.schema.siblings === 'latest')
      readValue = () => this.#withHidden(key, readPage(), isNextPage);
    if (request.since !== undefined) {
      const [read, since] = [readValue, decodeRequestSeen(request.since).context];
      readValue = () => this.#withChanged(key, read(), since);
    }
    this.#reads.read(call, key, resolved, resolved.level, context, readValue, (answer) => {
      const { achieved, seen } = replyOf(this.#basisOf(resolved, answer));
      const { items, more, lookedTo, fromEnd, hidden, changed } = answer.value;
      const total = answer.row.itemCount;
      if (request.forLimits) return call.answer({ ...answer.value, total, achieved, seen, knowsLimits: true });
      call.answer(
        (lookedTo ?? fromEnd ?? hidden ?? changed) === undefined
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
    const resolved = { ...resolveRead(request, this.ports), isBasis: request.isBasis === true };
    const key = namesOf(request);
    const readValue = (): (Item | null)[] => this.ports.rows.items(key, request.items);
    const readDated = request.forLimits ? () => this.#withLastWrites(key, { items: readValue() }).items : readValue;
    this.#reads.read(call, key, resolved, resolved.level, context, readDated, (answer) => {
      const reply = { items: answer.value, ...replyOf(this.#basisOf(resolved, answer)) };
      call.answer(request.forLimits ? { ...reply, total: answer.row.itemCount, knowsLimits: true } : reply);
    });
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
    const resolved = resolveWrite(request, this.ports);
    const { level, seen } = resolved;
    this.#checkCanMint(request);
    const { operation } = request;
    this.ports.admission.checkRoom(request, level, operationAddsData(operation));
    if (operation.kind === 'update')
      requireUpdates(this.ports, request.table, operation.defaults !== undefined || Boolean(request.refreshAtMs));
    const pending = pendingOf(request, seen);
    // Later writes must be dated after the limit. The read below passes this time on to the other replicas.
    if (request.writtenBeforeMs !== undefined)
      this.ports.hlc.observe(readingAt(request.writtenBeforeMs), this.ports.clock.wallMs());
    const prepareDelta = (found: FoundItem | null, latest?: readonly LiveDelta[]): PreparedWrite =>
      operation.kind === 'update'
        ? prepareUpdate(this.ports, this.#preparation, request, operation, resolved, pending, found!)
        : this.#preparation.prepare(request, resolved, pending, found, latest);
    const answer = (found: FoundItem | null, { achieved, seen: before }: ReplyBasis, latest?: readonly LiveDelta[]): void => {
      const { delta, item } = prepareDelta(found, latest);
      const after = delta === null ? before : seenAfterPrepare(before, delta, found?.item === null);
      const reply = { achieved, seen: encodeSeen(after), delta: delta === null ? null : encodeDelta(delta), item };
      if (request.refreshAtMs !== undefined) return call.answer({ ...reply, knowsLimits: true });
      call.answer(request.writtenBeforeMs === undefined ? reply : { ...reply, isLimited: true });
    };
    const readValue = (): readonly LiveDelta[] => this.ports.rows.versions(request, request.item);
    if (request.condition !== undefined) {
      this.conditions.checkLevel(level);
      return this.#reads.read(call, request, resolved, level, context, readValue, (read) => {
        const [found, basis] = [foundItem(read.value, read.row, resolved.schema), this.#basisOf(resolved, read)];
        const proposed = this.conditions.propose(request, found, basis, (decree) => {
          const prepared = prepareDelta(found, found.versions);
          if (prepared.delta) this.#preparation.promised.endWith(request, request.item, prepared.delta.dot, decree);
          return prepared;
        });
        return proposed === null ? answer(found, basis) : call.answer(proposed);
      });
    }
    // An add of an item that this replica knows nothing about is prepared without a read, unless it needs one for its placement.
    // There are three more exceptions. A write that must be ordered after all earlier writes needs the read, and so
    // does a session from another region (G3) or EACH_QUORUM (G6). The read also runs if too few replicas appear to be up,
    // so that the write is rejected now, before it has had any effect.
    const sessions = this.ports.sessions();
    const latest =
      operation.kind === 'add' && (operation.placement === undefined || !readsForPlacement(operation.placement, resolved))
        ? this.ports.rows.latestVersions(namesOf(request), request.item)
        : undefined;
    // A place without a cell counts too. The add would supersede it, and undo a move of an item that other replicas hold (F25).
    const isNew = latest?.length === 0 && !sessions.isForeign(seen) && !resolved.everyRegion;
    if (isNew && !readsItemFirst(resolved) && this.#seemsReachable(request, resolved)) {
      return answer(
        null,
        { achieved: achievedBy(this.ports, level, [this.ports.self]), seen: sessions.adopted(resolved) },
        latest,
      );
    }
    // SESSION allows a read from a single replica, but the read behind a write needs a quorum.
    this.#reads.read(call, request, resolved, level === 'SESSION' ? 'QUORUM' : level, context, readValue, (read) =>
      answer(foundItem(read.value, read.row, resolved.schema), this.#basisOf(resolved, read)),
    );
  }

  /**
   * Prepares the adds and removals of a batch after a single read. Each item gets its own delta and dot. Minting and writing in one
   * call would be cheaper, but a retry would then be a second operation (row model, "One operation, many attempts").
   */
  prepareBatch(request: PrepareBatchRequest, context: CallContext, call: ClientCall<PrepareBatchReply>): void {
    const resolved = resolveWrite(request, this.ports);
    this.ports.admission.checkRoom(request, resolved.level, request.add.length > 0);
    const names = [...request.add.map(({ item }) => item), ...request.remove];
    this.#readBatch(call, request, names, resolved, context, (read) => {
      const items = this.#batches.prepare(request, resolved, read, false);
      const updates = items.flatMap((item) => item.updates ?? []).flatMap(endingWith);
      call.answer({
        batch: encodeBatch(items),
        ...(updates.length > 0 && { updates }),
        ...replyOf(this.#basisOf(resolved, read)),
        ...(request.refreshAtMs !== undefined && { knowsLimits: true }),
        ...(request.refreshAtMs !== undefined &&
          request.add.some((one) => one.writtenAtMs !== undefined) && { datesEachAdd: true }),
      });
    });
  }

  /** Like `prepareBatch`, for adds that are all accepted or all rejected. */
  prepareAll(request: AddAllRequest, context: CallContext, call: ClientCall<PrepareAllReply>): void {
    const resolved = resolveWrite(request, this.ports);
    refuseLevel(resolved.level === 'ANY', 'ANY is not supported for batch adds');
    const { table, row, items, isCopy, onlyIfNew = false } = request;
    this.ports.admission.checkRoom(request, resolved.level, true);
    const names = items.map(({ item }) => item);
    this.#readBatch(call, request, names, resolved, context, (read) => {
      const { achieved } = this.#basisOf(resolved, read);
      if (onlyIfNew && read.value.some((versions) => versions.some(isCell))) return call.answer({ achieved, deltas: [] });
      const adds = { table, row, add: items, remove: [], isCopy };
      const batch = this.#batches.prepare(adds, { ...resolved, isImport: true }, read, true);
      const deltas = deltasOf(batch).map((delta) => encodeDelta(delta));
      call.answer(onlyIfNew ? { achieved, deltas, areNew: true } : { achieved, deltas });
    });
  }

  /** The last page repeats the search, because a concurrent removal may have hidden an item since the first. */
  #withHidden(key: RowKey, page: Page, isNextPage: boolean): Page & Pick<ListReply, 'hidden'> {
    const hidden =
      isNextPage && page.more
        ? []
        : this.ports.rows
            .allVersions(key)
            .filter(isWaiting)
            .map((versions) => versions[0]!.item);
    return hidden.length === 0 ? page : { ...page, hidden };
  }

  /** The last page covers the whole row, because an item may have moved to a page that was read earlier. */
  #withChanged<Read extends Page>(key: RowKey, page: Read, since: CausalContext): Read & Pick<ListReply, 'changed'> {
    const { rows } = this.ports;
    if (since.covers(rows.header(key).context)) return { ...page, changed: [] };
    const names = page.items.map(({ item }) => item);
    const items = page.more ? rows.versionsOfAll(key, names) : rows.allVersions(key);
    const isChanged = (versions: readonly LiveDelta[]): boolean => versions.some(({ dot }) => !since.has(dot));
    return { ...page, changed: items.filter(isChanged).map((versions) => versions[0]!.item) };
  }

  #withLastWrites<Read extends Pick<GetReply, 'items'>>(key: RowKey, read: Read): Read {
    const names = read.items.flatMap((found) => found?.item ?? []);
    const dates = this.ports.rows.versionsOfAll(key, names).map(lastWrittenAtMs).values();
    return { ...read, items: read.items.map((found) => found && { ...found, writtenAtMs: dates.next().value! }) };
  }

  /** The repairing read that precedes a batch (F4). */
  #readBatch(
    call: ClientCall<unknown>,
    request: RowKey,
    items: readonly string[],
    resolved: ResolvedRequest,
    context: CallContext,
    use: (read: QuorumAnswer<BatchRead['value']>) => void,
  ): void {
    const key = namesOf(request);
    this.#checkCanMint(key);
    const readVersions = (): BatchRead['value'] => this.ports.rows.versionsOfAll(key, items);
    this.#reads.read(call, key, resolved, resolved.level === 'SESSION' ? 'QUORUM' : resolved.level, context, readVersions, use);
  }

  /**
   * Checks that this node can mint dots for the row.
   * @throws STORE_NOT_REPLICA, STORE_NOT_SYNCED, STORE_READ_ONLY
   */
  #checkCanMint(key: RowKey): void {
    placementOf(this.ports, key);
    this.ports.checkWritable(key);
    if (!this.ports.hasVote(key)) throw notSynced(key);
  }

  /** Estimates whether enough replicas or stand-ins are up. Only their responses can confirm it. */
  #seemsReachable(key: RowKey, { schema, level }: ResolvedRequest): boolean {
    const { self, detector } = this.ports;
    const { sets, others } = placementOf(this.ports, key);
    let alive = Infinity;
    for (const set of sets) {
      let count = 0;
      for (const node of set) if (node === self || !(detector.isDown(node) || detector.isSilent(node, others))) count++;
      alive = Math.min(alive, count);
    }
    const spares = mayBeSloppy(schema, level) ? sparesOf(this.ports, key).length : 0;
    return alive + spares >= replicasRequired(level, this.ports.view.replicationFactor);
  }

  #basisOf(
    resolved: ResolvedRequest,
    {
      row,
      replicas,
      votes,
      isOnQuorum = isQuorum(this.ports, votes),
      versions,
      repaired,
      hedged,
      isSessionAhead,
    }: QuorumAnswer<unknown>,
  ): ReplyBasis {
    const { level } = resolved;
    const after = seenAfterRead(this.ports.sessions().adopted(resolved), row, isOnQuorum, this.ports.hlc.last);
    return {
      achieved: achievedBy(this.ports, level, replicas, { versions, repaired, hedged, tokenAhead: isSessionAhead }),
      seen: after,
    };
  }
}

/**
 * Other replicas may hold an item that this one has missed. A second cell would lose to theirs, and its position would be ignored
 * (F25). A sloppy write must succeed without a quorum, so it reads only to find a neighbour.
 */
const readsForPlacement = (placement: Placement, { schema, level }: ResolvedRequest): boolean =>
  typeof placement === 'object' || !mayBeSloppy(schema, level);

/** Whether an absent item has an update that waits for a pending write. */
const isWaiting = (versions: readonly LiveDelta[]): boolean => !versions.some(isCell) && versions.some(isUpdate);
