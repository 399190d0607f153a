/**
 * Sends one call of a request directly to a replica of its row, preferably a healthy one in the client's zone. If that replica
 * fails or is late, the call goes to another (attempt-plan.ts).
 *
 * A request with a fallback is tried at its own level for `fallbackAfterMs`, and then at the fallback level until the deadline. A
 * write uses the same delta at both levels. The client handles the fallback, because a coordinator that finds no quorum may
 * itself be partitioned.
 *
 * A session from another region may need a fetch from there, which is equally slow on every coordinator. Its hedges and its
 * fallback therefore wait longer.
 */
import { type CircuitRegistry, isUnavailable, TimeoutQueue } from '@app/circuit';
import {
  type Achieved,
  type CallContext,
  type CommitAllReply,
  type CommitAllRequest,
  type ConsistencyLevel,
  FETCH_TIMEOUT_MS,
  type NodeId,
  PATTERNS,
  type RingMember,
  type RowRequest,
  type TriptychError,
  WRITE_BUDGET,
  type ZoneId,
} from '@app/contracts';
import { TokenBucket } from '@app/time';
import { catchError, defer, map, type Observable, throwError } from 'rxjs';
import { plainFailure, uncertainFailure } from './attempt-failure.js';
import type { AttemptPolicy } from './attempt-plan.js';
import {
  type AttemptListener,
  type AttemptRun,
  type AttemptsFailed,
  type AttemptSurroundings,
  runAttempts,
} from './attempt-run.js';
import { ChangeHints } from './change-hints.js';
import { coordinatorOrder, nearestFirst } from './coordinator-order.js';
import type { ListStorePolicy } from './list-store-policy.js';
import { NodeHealth, type StoreDependency } from './node-health.js';
import type { PlacedRing, SessionOptions } from './placed-ring.js';
import { RingView, type RingViewOptions } from './ring-view.js';
import { parseLevel } from '@app/store';

export interface ReplicatedListStoreOptions extends Omit<RingViewOptions, 'policy'> {
  readonly zone: ZoneId;
  /** Must have policies for `store-read` and `store-write`. Each node gets one circuit of each kind. */
  readonly circuits: CircuitRegistry;
  readonly policy: ListStorePolicy;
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

export interface LevelOptions extends SessionOptions {
  readonly level?: ConsistencyLevel | undefined;
  readonly fallback?: ConsistencyLevel | undefined;
}

/** A kind of call, and how its attempts are made. */
export interface Phase {
  readonly pattern: string;
  readonly dependency: StoreDependency;
  /** The circuits that must not be open for a node to be preferred. */
  readonly needed: readonly StoreDependency[];
  readonly policy: AttemptPolicy;
  readonly firstLooks: TimeoutQueue;
  /** Limits an attempt, in ms, whatever the timeout of its circuit. */
  readonly attemptMaxMs?: number;
}

/** `addAll` is hedged later than other writes, because it takes longer and no user is waiting for it. */
const MANY_HEDGE_AFTER_MS = 1_000;

function phasesOf({ clock, policy }: ReplicatedListStoreOptions) {
  const read = {
    dependency: 'store-read',
    needed: ['store-read'],
    policy: policy.read,
    firstLooks: new TimeoutQueue(clock),
  } as const;
  const prepare = { ...read, needed: ['store-read', 'store-write'] } as const;
  const asCommit = { policy: policy.commit, firstLooks: new TimeoutQueue(clock) };
  const commit = { dependency: 'store-write', needed: ['store-write'], ...asCommit } as const;
  // Only the writes of clients can be abandoned.
  const clientCommit = { ...commit, attemptMaxMs: WRITE_BUDGET.commitMs };
  const ofMany = { policy: { ...policy.commit, hedgeAfterMs: MANY_HEDGE_AFTER_MS }, firstLooks: new TimeoutQueue(clock) };
  return {
    list: { ...read, pattern: PATTERNS.list },
    get: { ...read, pattern: PATTERNS.get },
    watch: { ...read, pattern: PATTERNS.watch },
    prepare: { ...prepare, pattern: PATTERNS.prepare },
    commit: { ...clientCommit, pattern: PATTERNS.commit },
    commitDecree: { ...commit, attemptMaxMs: WRITE_BUDGET.conditionalCommitMs, pattern: PATTERNS.commit },
    // A batch's PREPARE does as much work as its COMMIT, so both are hedged equally late.
    prepareBatch: { ...prepare, ...asCommit, pattern: PATTERNS.prepareBatch },
    commitBatch: { ...clientCommit, pattern: PATTERNS.commitAll },
    prepareMany: { ...prepare, ...ofMany, pattern: PATTERNS.prepareAll },
    commitMany: { ...commit, ...ofMany, pattern: PATTERNS.commitAll },
  } satisfies Record<string, Phase>;
}

export class ReplicaCalls {
  readonly ring: RingView;
  readonly health: NodeHealth;
  readonly hints: ChangeHints;
  readonly phases: ReturnType<typeof phasesOf>;
  readonly stats: { -readonly [Count in keyof AttemptStats]: number } = {
    requests: 0,
    attempts: 0,
    failovers: 0,
    hedges: 0,
    overtaken: 0,
    uncertainWrites: 0,
    begunAnew: 0,
  };
  readonly #surroundings: AttemptSurroundings;
  /** Caches the members sorted by distance. The key is the replica array, which all rows in a slot share. */
  readonly #nearest = new WeakMap<readonly RingMember[], readonly RingMember[]>();

  constructor(private readonly options: ReplicatedListStoreOptions) {
    const { transport, circuits, clock, policy } = options;
    this.health = new NodeHealth({
      transport,
      circuits,
      clock,
      memberOf: (node) => this.ring.ring?.find(node),
      lateForMs: policy.lateForMs,
      rebuildingForMs: policy.rebuildingForMs ?? policy.lateForMs,
    });
    this.hints = new ChangeHints(options, (member) => this.ring.refresh(member));
    this.ring = new RingView(
      {
        ...options,
        policy: policy.ring,
        onRing: (ring) => {
          this.health.retain(ring.reply.members.map(({ node }) => node));
          this.hints.setRing(ring);
          options.onRing?.(ring);
        },
      },
      () => this.hints.coversRing,
    );
    this.phases = phasesOf(options);
    const listener: AttemptListener = {
      begun: () => {
        this.stats.requests++;
      },
      started: (node, why, nowMs) => {
        this.health.asked(node, nowMs);
        this.stats.attempts++;
        if (why === 'hedge') this.stats.hedges++;
        if (why === 'failover') this.stats.failovers++;
      },
      answered: (node) => this.health.heard(node),
      failed: (node, error) => {
        this.health.failed(node, error);
        if (error.code === 'STORE_NOT_REPLICA') this.ring.refresh();
      },
      overtaken: (node) => {
        this.stats.overtaken++;
        this.health.overtaken(node);
      },
    };
    this.#surroundings = { clock, budget: new TokenBucket(policy.hedgeBudget), reach: this.health, listener };
  }

  stop(): void {
    this.ring.stop();
    this.hints.setRing(null);
    const { list, commit, commitMany } = this.phases;
    for (const { firstLooks } of [list, commit, commitMany]) firstLooks.close();
  }

  /** Tries `ask` at the level, and then at the fallback. */
  atLevels<T extends { readonly achieved: Achieved }>(
    options: LevelOptions,
    context: CallContext,
    ask: (level: ConsistencyLevel | undefined, context: CallContext) => Observable<T>,
  ): Observable<T> {
    const { level, fallback } = options;
    if (fallback === undefined) return ask(level, context);
    return defer(() => {
      const { clock, policy } = this.options;
      const nowMs = clock.monotonicMs();
      const regionalMs = policy.fallbackAfterMs + (this.ring.ring?.mayFetch(options) ? FETCH_TIMEOUT_MS : 0);
      // EACH_QUORUM takes several round trips between regions, so it gets half of the remaining time.
      const patienceMs = level === 'EACH_QUORUM' ? (context.deadlineMs - nowMs) / 2 : regionalMs;
      const deadlineMs = Math.min(context.deadlineMs, nowMs + patienceMs);
      return ask(level, { ...context, deadlineMs }).pipe(
        catchError((error: unknown) => {
          if (!isUnavailable(error)) return throwError(() => error);
          return ask(fallback, context).pipe(map((reply) => ({ ...reply, achieved: { ...reply.achieved, fallback: true } })));
        }),
      );
    });
  }

  /** Makes a call that has no side effects. */
  ask<T, R>(phase: Phase, payload: RowRequest, context: CallContext, answer: (value: T, node: NodeId) => R): Observable<R> {
    return this.run(phase, payload, context, { effect: 'none', answer, failure: (failed) => this.plain(failed, payload) });
  }

  /** @param isSent whether any part of the batch may already have been applied */
  commitAll(
    phase: Phase,
    payload: CommitAllRequest,
    context: CallContext,
    isSent: boolean,
    first?: NodeId,
  ): Observable<CommitAllReply> {
    const failure = (failed: AttemptsFailed): TriptychError =>
      failed.uncertain ? uncertainFailure(failed) : this.plain(failed, payload);
    return this.run(
      phase,
      payload,
      context,
      { effect: isSent ? 'sent-write' : 'write', answer: asItIs<CommitAllReply>, failure },
      first,
    );
  }

  /** @param first the node to try first */
  run<T, R>(
    phase: Phase,
    payload: RowRequest,
    context: CallContext,
    { effect, answer, failure }: Pick<AttemptRun<T, R>, 'effect' | 'answer' | 'failure'>,
    first?: NodeId,
  ): Observable<R> {
    const { pattern, dependency, attemptMaxMs = Infinity } = phase;
    // A call that waits for other regions is slow on every coordinator, so it is hedged as late as `addAll`.
    const mayFetch = dependency === 'store-read' && this.ring.ring?.mayFetch(payload) === true;
    const isFar = mayFetch || payload.level === 'EACH_QUORUM' || 'everyRegion' in payload;
    const { policy, firstLooks } = isFar ? this.phases.commitMany : phase;
    const { transport } = this.options;
    const run: AttemptRun<T, R> = {
      first: first !== undefined && this.ring.ring?.find(first) !== undefined ? first : undefined,
      candidates: () => this.candidates(payload, phase, first),
      attempt: (node, nowMs) => {
        const circuit = this.health.circuit(dependency, node);
        // Cap the coordinator's deadline at the circuit timeout, so that the coordinator sends its reply or partial result before
        // the circuit gives up.
        const deadlineMs = nowMs + Math.min(circuit.policy.timeoutMs, attemptMaxMs);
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

  candidates(
    key: RowRequest,
    { pattern, needed }: Pick<Phase, 'pattern' | 'needed'>,
    first: NodeId | undefined,
  ): readonly NodeId[] {
    const ring = this.ring.ring;
    if (ring === null) return [];
    // At ANY, any node can accept a COMMIT, but only a replica can handle a PREPARE.
    const isKept = pattern === PATTERNS.commit && key.level === 'ANY';
    const nodes: NodeId[] = [];
    for (const { node } of this.order(ring, ring.replicasOf(key), needed)) nodes.push(node);
    if (isKept) for (const { node } of this.order(ring, ring.sparesOf(key), needed)) nodes.push(node);
    return first !== undefined && nodes.includes(first) ? [first, ...nodes.filter((node) => node !== first)] : nodes;
  }

  order(ring: PlacedRing, members: readonly RingMember[], needed: readonly StoreDependency[]): readonly RingMember[] {
    let nearest = this.#nearest.get(members);
    if (nearest === undefined) {
      const { zone } = this.options;
      this.#nearest.set(members, (nearest = nearestFirst(members, { zone, region: ring.regionOf(zone) })));
    }
    return coordinatorOrder(nearest, (member) => this.health.statusOf(member, needed));
  }

  /** Returns the error for a call that had no effect. @throws TriptychError LEVEL_UNKNOWN */
  plain(failed: AttemptsFailed, { level = 'QUORUM' }: RowRequest): TriptychError {
    return plainFailure(failed, this.ring.ring?.replicasNeeded(parseLevel(level)) ?? 1);
  }
}

export const asItIs = <T>(value: T): T => value;
