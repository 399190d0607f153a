/**
 * The ListStore for the built-in engine. A request goes directly to a replica of its row, preferably a healthy one in the
 * client's zone. If that replica fails or is late, the request goes to another (attempt-plan.ts).
 *
 * A write has two steps. PREPARE computes a delta, and COMMIT applies it. Reads and PREPARE have no effect, so they can be
 * repeated on any replica. A write remains one operation across all retries:
 *
 *     PREPARE ──> delta ──> COMMIT(delta) at the same coordinator, then at any other, always with the same bytes
 *
 * Combining both steps would halve the round trips, but the combined call could not be retried safely. If no COMMIT can have
 * taken effect, a failed write reports a plain error. Otherwise, it reports an UncertainWrite that carries the delta.
 *
 * A request never prepares a second delta. A second delta would be a separate operation, which could arrive after a remove and
 * bring the item back (a 33-step counterexample in the model). There is one exception. After a restore from a backup, the delta
 * of a remove may refer to versions that no longer exist, and so miss the current versions. A retried write therefore starts over
 * if no replica has its basis, which is the state from which the delta was prepared.
 *
 * A request with a fallback is tried at its own level for `fallbackAfterMs`, and then at the fallback level until the deadline. A
 * write uses the same delta at both levels. The client handles the fallback, because a coordinator that finds no quorum may
 * itself be partitioned.
 *
 * At the deadline, a request fails with STORE_READ_TIMEOUT if nothing was applied, or with DEADLINE_EXCEEDED if a write may have
 * been applied.
 */
import {
  type Achieved,
  type AddAllRequest,
  type CallContext,
  type CommitAllReply,
  type CommitAllRequest,
  type CommitReply,
  type CommitRequest,
  type ConsistencyLevel,
  type CountReply,
  type CountRequest,
  type GetReply,
  type GetRequest,
  type Item,
  type ListReply,
  type ListRequest,
  type NodeId,
  PATTERNS,
  type PrepareAllReply,
  type PrepareBatchReply,
  type PrepareReply,
  type PrepareRequest,
  type RingMember,
  type RowReply,
  type RowRequest,
  type ScanReply,
  type ScanRequest,
  TriptychError,
  type WatchEvent,
  type WatchRequest,
  type ZoneId,
} from '@app/contracts';
import { type CircuitRegistry, deferMap, deferThen, isUnavailable, TimeoutQueue } from '@app/circuit';
import {
  type ItemCount,
  type ListStore,
  type ListStoreRequest,
  type PendingWrite,
  type RowEvent,
  sameOperation,
  type TableScan,
  type TableScanReply,
  type TableScanRequest,
  UncertainWrite,
  type WriteRequest,
  type ClearReply,
  type ClearRequest,
  type WriteAllReply,
  type WriteAllRequest,
  foreignCursorError,
} from '@app/list-store';
import { TokenBucket, type TokenBucketPolicy } from '@app/time';

import { catchError, defer, map, type Observable, of, tap, throwError } from 'rxjs';
import { listWithTotal } from './count-items.js';
import { plainFailure, uncertainFailure } from './attempt-failure.js';
import type { AttemptPolicy } from './attempt-plan.js';
import {
  type AttemptListener,
  type AttemptRun,
  type AttemptsFailed,
  type AttemptSurroundings,
  runAttempts,
} from './attempt-run.js';
import type { BatchCalls } from './batch-run.js';
import { clearRow } from './clear-row.js';
import { coordinatorOrder, nearestFirst } from './coordinator-order.js';
import { gatherCount } from './count-gather.js';
import { gatherScan } from './scan-gather.js';
import { NodeStandings, type StoreDependency } from './node-standing.js';
import type { PlacedRing } from './placed-ring.js';
import { type RingPolicy, RingView, type RingViewOptions } from './ring-view.js';

import { runWatch, type WatchPolicy } from './watch-run.js';
import { writeBatch } from './write-batch.js';

export interface ListStorePolicy {
  readonly read: AttemptPolicy;
  readonly commit: AttemptPolicy;
  /** How long to try the requested level before using the fallback, in ms. */
  readonly fallbackAfterMs: number;
  readonly hedgeBudget: TokenBucketPolicy;
  /** How long a node is ranked after the others once a hedged request has overtaken it, in ms. */
  readonly lateForMs: number;
  readonly ring: RingPolicy;
  readonly watch: WatchPolicy;
}

/**
 * A read takes a few ms within a zone, plus two cross-zone trips for a quorum, so it is hedged after 60 ms. A COMMIT is hedged
 * only after 200 ms, because it waits for disks, and because a hedge makes every replica repeat the (idempotent) write. The burst
 * of the hedge budget is large enough to hedge all requests that a gateway may have in flight to a node that hangs. Falling back
 * after 150 ms leaves time to try a second coordinator at either level and still respond within 250 ms.
 */
export const defaultListStorePolicy: ListStorePolicy = {
  read: { hedgeAfterMs: 60, doubtAfterMs: 60, attemptsPerReplica: 1, retryPauseMs: 0 },
  commit: { hedgeAfterMs: 200, doubtAfterMs: 60, attemptsPerReplica: 4, retryPauseMs: 100 },
  fallbackAfterMs: 150,
  hedgeBudget: { perRequest: 0.1, burst: 100 },
  lateForMs: 2_000,
  ring: { refreshMs: 5_000, refreshAtMostEveryMs: 200, requestTimeoutMs: 1_000, retryMs: [100, 5_000] },
  watch: { silenceMs: 1_500, retryMs: [100, 1_000], vainMs: 2_000, homeAfterMs: 10_000 },
};

export interface ReplicatedListStoreOptions extends Omit<RingViewOptions, 'policy'> {
  readonly zone: ZoneId;
  /** Must have policies for `store-read` and `store-write`. Each node gets one circuit of each kind. */
  readonly circuits: CircuitRegistry;
  readonly policy: ListStorePolicy;
}

/** Like the port's WriteReply, but with every field of `achieved` present. */
export interface WriteReply extends RowReply {
  readonly item: Item | null;
}

/** Counters since startup. A read is one request; a write is a PREPARE and usually a COMMIT. */
export interface AttemptStats {
  /** Reads, PREPAREs and COMMITs, each counted once regardless of retries. */
  readonly requests: number;
  readonly attempts: number;
  readonly failovers: number;
  /** Attempts started because an earlier attempt was late. */
  readonly hedges: number;
  /** Attempts that were slow enough to be hedged, and then lost to a more recent attempt. */
  readonly overtaken: number;
  readonly uncertainWrites: number;
  /** Retried writes that had to start over because the store had lost the state from which their delta was prepared. */
  readonly begunAnew: number;
}

interface KnownWrite {
  readonly pending: PendingWrite;
  /** The session's `seen`, which records this write as having an unknown outcome. */
  readonly seen: Uint8Array | undefined;
  readonly first?: NodeId;
  /** 'sent-write' once a COMMIT may have had an effect. */
  effect: 'write' | 'sent-write';
}

interface Phase {
  readonly pattern: string;
  readonly dependency: StoreDependency;
  /** The circuits that must not be open for a node to be preferred. */
  readonly needed: readonly StoreDependency[];
  readonly policy: AttemptPolicy;
  readonly firstLooks: TimeoutQueue;
}

export class ReplicatedListStore implements ListStore, TableScan {
  readonly ring: RingView;
  readonly standings: NodeStandings;
  readonly #surroundings: AttemptSurroundings;
  /** Caches the members sorted by distance. The key is the replica array, which all rows in a slot share. */
  readonly #nearest = new WeakMap<readonly RingMember[], readonly RingMember[]>();
  readonly #read: Omit<Phase, 'pattern'>;
  readonly #list: Phase;
  readonly #get: Phase;
  readonly #prepare: Phase;
  readonly #commit: Phase;
  readonly #prepareMany: Phase;
  readonly #commitMany: Phase;
  readonly #batchCalls: BatchCalls;
  #stats: { -readonly [Count in keyof AttemptStats]: number } = {
    requests: 0,
    attempts: 0,
    failovers: 0,
    hedges: 0,
    overtaken: 0,
    uncertainWrites: 0,
    begunAnew: 0,
  };

  constructor(private readonly options: ReplicatedListStoreOptions) {
    const { transport, circuits, clock, policy } = options;
    this.standings = new NodeStandings({
      transport,
      circuits,
      clock,
      memberOf: (node) => this.ring.ring?.find(node),
      lateForMs: policy.lateForMs,
    });
    this.ring = new RingView({
      ...options,
      policy: policy.ring,
      onRing: (ring) => {
        this.standings.retain(ring.reply.members.map(({ node }) => node));
        options.onRing?.(ring);
      },
    });
    const ofMany = { policy: { ...policy.commit, hedgeAfterMs: MANY_HEDGE_AFTER_MS }, firstLooks: new TimeoutQueue(clock) };
    this.#read = { dependency: 'store-read', needed: ['store-read'], policy: policy.read, firstLooks: new TimeoutQueue(clock) };
    this.#list = { ...this.#read, pattern: PATTERNS.list };
    this.#get = { ...this.#read, pattern: PATTERNS.get };
    this.#prepare = { ...this.#read, pattern: PATTERNS.prepare, needed: ['store-read', 'store-write'] };
    this.#commit = {
      pattern: PATTERNS.commit,
      dependency: 'store-write',
      needed: ['store-write'],
      policy: policy.commit,
      firstLooks: new TimeoutQueue(clock),
    };
    this.#prepareMany = { ...this.#prepare, ...ofMany, pattern: PATTERNS.prepareAll };
    this.#commitMany = { ...this.#commit, ...ofMany, pattern: PATTERNS.commitAll };
    // A batch's PREPARE does as much work as its COMMIT, so both are hedged equally late.
    const prepareBatch = {
      ...this.#prepare,
      pattern: PATTERNS.prepareBatch,
      policy: policy.commit,
      firstLooks: this.#commit.firstLooks,
    };
    const commitBatch = { ...this.#commit, pattern: PATTERNS.commitAll };
    this.#batchCalls = {
      list: (request, context) => this.list(request, context),
      get: (request, context) => this.get(request, context),
      prepare: (request, context) => this.prepare(request, context),
      prepareBatch: (request, context) => this.#ask(prepareBatch, request, context, asItIs<PrepareBatchReply>),
      commitAll: (...call) => this.#commitAll(commitBatch, ...call),
      atLevels: (...call) => this.#atLevels(...call),
      count: (what) => void this.#stats[what]++,
    };
    const listener: AttemptListener = {
      begun: () => void this.#stats.requests++,
      started: (node, why, nowMs) => {
        this.standings.asked(node, nowMs);
        this.#stats.attempts++;
        if (why === 'hedge') this.#stats.hedges++;
        if (why === 'failover') this.#stats.failovers++;
      },
      answered: (node) => this.standings.heard(node),
      failed: (node, error) => {
        this.standings.failed(node, error);
        if (error.code === 'STORE_NOT_REPLICA') this.ring.refresh();
      },
      overtaken: (node) => {
        this.#stats.overtaken++;
        this.standings.overtaken(node);
      },
    };
    this.#surroundings = { clock, budget: new TokenBucket(policy.hedgeBudget), reach: this.standings, listener };
  }

  /** Starts fetching the ring. Until the ring is known, every request fails with STORE_QUORUM_UNAVAILABLE. */
  start(): void {
    this.ring.start();
  }

  stop(): void {
    this.ring.stop();
    for (const { firstLooks } of [this.#read, this.#commit, this.#commitMany]) firstLooks.close();
  }

  stats(): AttemptStats {
    return { ...this.#stats };
  }

  /**
   * Unsubscribing cancels the call in flight, including on the node. The coordinator finishes a COMMIT if it has already started
   * it, and otherwise drops it. The outcome is then unknown, as after an UncertainWrite, but the caller has no delta to retry.
   */
  write(request: WriteRequest, context: CallContext): Observable<WriteReply> {
    const counted = (error: unknown): unknown => {
      if (error instanceof UncertainWrite) this.#stats.uncertainWrites++;
      return error;
    };
    return deferMap(() => this.#write(request, context), asItIs, counted);
  }

  #write(
    { table, row, item, operation, pending, seen, level: asked, fallback, writtenAtMs, writtenBeforeMs }: WriteRequest,
    context: CallContext,
  ): Observable<WriteReply> {
    if (pending !== undefined && !(pending.table === table && pending.row === row && pending.item === item)) {
      throw new TriptychError('REQUEST_INVALID', 'the pending write belongs to another item');
    }
    const isResumed = pending !== undefined && sameOperation(pending.operation, operation);
    let known: KnownWrite | null = isResumed ? { pending, seen, effect: 'sent-write' } : null;
    let isChecked = !isResumed || pending.basis === undefined;
    return this.#atLevels<WriteReply>(asked, fallback, context, (level, until) => {
      const terms: RowRequest = { table, row, level, seen };
      const begin = (): Observable<WriteReply> => {
        const payload: PrepareRequest = {
          table,
          row,
          level,
          seen,
          item,
          operation,
          pending: pending?.delta,
          writtenAtMs,
          writtenBeforeMs,
        };
        const prepare = () => this.#ask(this.#prepare, payload, until, (value: PrepareReply, node) => ({ value, node }));
        return deferThen(prepare, ({ value: { delta, item: result, achieved, seen: seenThen, isLimited }, node }) => {
          if (delta === null) return of({ item: result, achieved, seen: seenThen });
          if (writtenBeforeMs !== undefined && isLimited !== true) return throwError(() => cannotLimit(node));
          const prepared: PendingWrite = { table, row, item, operation, delta, result };
          known = {
            pending: achieved.versions > 0 ? { ...prepared, basis: seenThen } : prepared,
            seen: seenThen,
            first: node,
            effect: 'write',
          };
          return this.#commitDelta(known, terms, until);
        });
      };
      if (known === null) return begin();
      const earlier = known;
      // Skip the basis check at level ANY, because that level guarantees nothing and there may be no reachable replica to ask.
      if (isChecked || level === 'ANY') return this.#commitDelta(earlier, terms, until);
      return deferThen(
        () => this.#isBasisLost(earlier, until),
        (isLost) => {
          isChecked = true;
          if (!isLost) return this.#commitDelta(earlier, terms, until);
          known = null;
          this.#stats.begunAnew++;
          return begin();
        },
      );
    });
  }

  /**
   * Checks whether the store has lost the state from which the delta was prepared. One replica is queried first, and the others
   * only if that replica lacks the state. If too few replicas respond, the write's outcome remains unknown.
   */
  #isBasisLost({ pending, seen }: KnownWrite, context: CallContext): Observable<boolean> {
    const { table, row, item, basis } = pending;
    const payload: GetRequest = { table, row, items: [item], level: 'ONE', seen: basis };
    const answer = ({ achieved }: GetReply): boolean => achieved.tokenAhead;
    const failure = (failed: AttemptsFailed): TriptychError => uncertainFailure(failed, pending, seen);
    return this.#run(this.#get, payload, context, { effect: 'none', answer, failure });
  }

  /** Sends only PREPARE, which has no effect. To commit the resulting delta, pass it to `write` as `pending`. */
  prepare(request: PrepareRequest, context: CallContext): Observable<PrepareReply> {
    return defer(() => this.#ask(this.#prepare, request, context, asItIs<PrepareReply>));
  }

  writeAll(request: WriteAllRequest, context: CallContext): Observable<WriteAllReply> {
    return writeBatch(this.#batchCalls, request, context);
  }

  clear(request: ClearRequest, context: CallContext): Observable<ClearReply> {
    return clearRow(this.#batchCalls, request, context);
  }

  addAll(request: AddAllRequest, context: CallContext): Observable<CommitAllReply> {
    const { table, row, level } = request;
    const prepare = () => this.#ask(this.#prepareMany, request, context, (value: PrepareAllReply, node) => ({ value, node }));
    return deferThen(prepare, ({ value: { deltas, achieved }, node }) => {
      if (deltas.length === 0) return of({ achieved });
      const payload: CommitAllRequest = { table, row, ...(level !== undefined && { level }), deltas };
      const counted = (error: TriptychError): void => void (this.#stats.uncertainWrites += Number(error.applied === 'unknown'));
      return this.#commitAll(this.#commitMany, payload, context, false, node).pipe(tap({ error: counted }));
    });
  }

  #commitAll(
    phase: Phase,
    payload: CommitAllRequest,
    context: CallContext,
    isSent: boolean,
    first?: NodeId,
  ): Observable<CommitAllReply> {
    const failure = (failed: AttemptsFailed): TriptychError =>
      failed.uncertain ? uncertainFailure(failed) : this.#plain(failed, payload);
    return this.#run(
      phase,
      payload,
      context,
      { effect: isSent ? 'sent-write' : 'write', answer: asItIs<CommitAllReply>, failure },
      first,
    );
  }

  list(request: ListRequest & ListStoreRequest, context: CallContext): Observable<ListReply> {
    const foreign = foreignCursorError(request, 'cassandra');
    if (foreign !== null) return throwError(() => foreign);
    return listWithTotal((page) => this.#readAtLevels<ListReply>(this.#list, page, context), request);
  }

  get(request: GetRequest & ListStoreRequest, context: CallContext): Observable<GetReply> {
    return this.#readAtLevels(this.#get, request, context);
  }

  count(request: CountRequest, context: CallContext): Observable<ItemCount> {
    return defer(() => {
      const ring = this.ring.ring;
      if (ring === null) return throwError(ringUnknown);
      const { clock, transport, policy } = this.options;
      const nodes = this.#order(ring, ring.reply.members, this.#read.needed);
      const zones = [...Map.groupBy(nodes, (member) => member.zone).values()];
      const call = (member: RingMember, asked: CountRequest, until: CallContext): Observable<CountReply> =>
        this.standings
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
        transport.call(member, PATTERNS.scan, asked, until) as Observable<ScanReply>;
      return gatherScan({ members: ring.reply.members, ring: ring.sets, spare, call }, request, context);
    });
  }

  watch(request: WatchRequest, context: CallContext): Observable<RowEvent> {
    const { clock, random, transport, policy } = this.options;
    return runWatch({
      request,
      candidates: () => this.#candidates(request, { ...this.#read, pattern: PATTERNS.watch }, undefined),
      // Bypasses the circuit, which would wait for the stream to end.
      call: (node, asked) =>
        transport.call(this.ring.ring!.member(node), PATTERNS.watch, asked, context) as Observable<WatchEvent>,
      onFailure: (node, error) => {
        if (error === null) this.standings.overtaken(node);
        if (error?.code === 'STORE_NOT_REPLICA') this.ring.refresh();
      },
      deadlineMs: context.deadlineMs,
      policy: policy.watch,
      clock,
      random,
    });
  }

  #readAtLevels<T extends RowReply>(phase: Phase, { fallback, ...asked }: ListStoreRequest, context: CallContext): Observable<T> {
    return this.#atLevels(asked.level, fallback, context, (level, until) =>
      this.#ask(phase, level === asked.level ? asked : { ...asked, level }, until, asItIs<T>),
    );
  }

  #atLevels<T extends { readonly achieved: Achieved }>(
    level: ConsistencyLevel | undefined,
    fallback: ConsistencyLevel | undefined,
    context: CallContext,
    ask: (level: ConsistencyLevel | undefined, context: CallContext) => Observable<T>,
  ): Observable<T> {
    if (fallback === undefined) return ask(level, context);
    return defer(() => {
      const { clock, policy } = this.options;
      const deadlineMs = Math.min(context.deadlineMs, clock.monotonicMs() + policy.fallbackAfterMs);
      return ask(level, { ...context, deadlineMs }).pipe(
        catchError((error: unknown) => {
          if (!isUnavailable(error)) return throwError(() => error);
          return ask(fallback, context).pipe(map((reply) => ({ ...reply, achieved: { ...reply.achieved, fallback: true } })));
        }),
      );
    });
  }

  #ask<T, R>(phase: Phase, payload: RowRequest, context: CallContext, answer: (value: T, node: NodeId) => R): Observable<R> {
    return this.#run(phase, payload, context, { effect: 'none', answer, failure: (failed) => this.#plain(failed, payload) });
  }

  #commitDelta(known: KnownWrite, terms: RowRequest, context: CallContext): Observable<WriteReply> {
    const { pending, seen, first, effect } = known;
    const payload: CommitRequest = {
      table: terms.table,
      row: terms.row,
      level: terms.level,
      seen: seen ?? terms.seen,
      delta: pending.delta,
    };
    const answer = (reply: CommitReply): WriteReply => ({ item: pending.result, achieved: reply.achieved, seen: reply.seen });
    const failure = (failed: AttemptsFailed): TriptychError => {
      if (!failed.uncertain) return this.#plain(failed, terms);
      known.effect = 'sent-write';
      return uncertainFailure(failed, pending, seen);
    };
    return this.#run(this.#commit, payload, context, { effect, answer, failure }, first);
  }

  #run<T, R>(
    phase: Phase,
    payload: RowRequest,
    context: CallContext,
    { effect, answer, failure }: Pick<AttemptRun<T, R>, 'effect' | 'answer' | 'failure'>,
    first?: NodeId,
  ): Observable<R> {
    const { pattern, dependency, policy, firstLooks } = phase;
    const { transport } = this.options;
    const run: AttemptRun<T, R> = {
      first: first !== undefined && this.ring.ring?.find(first) !== undefined ? first : undefined,
      candidates: () => this.#candidates(payload, phase, first),
      attempt: (node, nowMs) => {
        const circuit = this.standings.circuit(dependency, node);
        // Cap the coordinator's deadline at the circuit timeout, so that the coordinator sends its reply or partial result before
        // the circuit gives up.
        const deadlineMs = nowMs + circuit.policy.timeoutMs;
        const until = deadlineMs < context.deadlineMs ? { ...context, deadlineMs } : context;
        return circuit.protect(transport.call(this.ring.ring!.member(node), pattern, payload, until) as Observable<T>);
      },
      answer,
      failure,
      effect,
      deadlineMs: context.deadlineMs,
      policy,
      firstLooks,
    };
    return runAttempts(run, this.#surroundings);
  }

  #candidates(
    key: RowRequest,
    { pattern, needed }: Pick<Phase, 'pattern' | 'needed'>,
    first: NodeId | undefined,
  ): readonly NodeId[] {
    const ring = this.ring.ring;
    if (ring === null) return [];
    // At ANY, any node can accept a COMMIT, but only a replica can handle a PREPARE.
    const isKept = pattern === PATTERNS.commit && key.level === 'ANY';
    const nodes: NodeId[] = [];
    for (const { node } of this.#order(ring, ring.replicasOf(key), needed)) nodes.push(node);
    if (isKept) for (const { node } of this.#order(ring, ring.sparesOf(key), needed)) nodes.push(node);
    return first !== undefined && nodes.includes(first) ? [first, ...nodes.filter((node) => node !== first)] : nodes;
  }

  #order(ring: PlacedRing, members: readonly RingMember[], needed: readonly StoreDependency[]): readonly RingMember[] {
    let nearest = this.#nearest.get(members);
    if (nearest === undefined) {
      const { zone } = this.options;
      this.#nearest.set(members, (nearest = nearestFirst(members, { zone, region: ring.regionOf(zone) })));
    }
    return coordinatorOrder(nearest, (member) => this.standings.standingOf(member, needed));
  }

  #plain(failed: AttemptsFailed, { level = 'QUORUM' }: RowRequest): TriptychError {
    return plainFailure(failed, this.ring.ring?.replicasNeeded(level) ?? 1);
  }
}

/** `addAll` is hedged later than other writes, because it takes longer and no user is waiting for it. */
const MANY_HEDGE_AFTER_MS = 1_000;

const ringUnknown = (): TriptychError =>
  new TriptychError('STORE_QUORUM_UNAVAILABLE', 'the ring has not been fetched from the store yet', { needed: 1, alive: 0 });
const cannotLimit = (node: NodeId): TriptychError =>
  new TriptychError('STORE_QUORUM_UNAVAILABLE', `${node} cannot limit a removal by date; it may run an older release`);
const asItIs = <T>(value: T): T => value;
