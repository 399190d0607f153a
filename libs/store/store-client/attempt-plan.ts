/**
 * Decides which replica to try next and when to give up. All retry, failover and hedging logic is in `nextStep`, a pure function
 * of the attempts so far. attempt-run.ts executes its decisions.
 *
 * 1. Try the best replica first. If it fails, try the next one immediately.
 * 2. Start another attempt in parallel once every pending attempt is late (older than `hedgeAfterMs`) or its node is unreachable
 *   (down or silent, see node-health.ts). The first success wins. An error never ends the request while another attempt may
 *   still succeed (the bug in cassandra-gocql-driver#1707).
 * 3. If the request itself is rejected, stop, because every node would reject it.
 * 4. A coordinator that cannot reach a quorum may itself be partitioned, so try all the other replicas at once. Give up if two
 *   coordinators report no quorum. Also give up if one reports no quorum and the client cannot reach the others, because the
 *   client is then partitioned too. If it reaches a majority, one of which cannot vote, it waits for the silent replica, which may
 *   only have paused: no other zone could do better. A request that needs every replica does not wait.
 * 5. Try each replica once, and fail fast instead of waiting for one that is down. The exception is a write that may have been
 *   applied, because a definite outcome then matters more than a fast one. Such a write is retried in rounds with backoff. If
 *   rule 4 shows that the write cannot succeed, the retries stop, and the caller should retry the delta elsewhere.
 *
 * With N replicas, a read makes at most N attempts, and a COMMIT at most N * `attemptsPerReplica`. A replica never has two
 * attempts in flight.
 */
import type { NodeId, TriptychError } from '@app/contracts';
import { backoffMs } from '@app/time';

export interface AttemptPolicy {
  /**
   * How long to wait for a response before starting a parallel attempt, in ms. A lower value reduces tail latency but adds load.
   * Set it above nearly all response times, so that a healthy cluster rarely hedges.
   */
  readonly hedgeAfterMs: number;
  /** How long to wait for a response before probing the node and possibly treating it as unreachable, in ms. */
  readonly doubtAfterMs: number;
  /** Maximum attempts per replica while the outcome of a write is unknown, >= 1. */
  readonly attemptsPerReplica: number;
  /** Delay before the second attempt on a replica, in ms. It doubles for each further attempt. */
  readonly retryPauseMs: number;
}

export interface Attempt {
  readonly node: NodeId;
  readonly startedAtMs: number;
  /** Absent while the attempt is pending. A success ends the plan, so it is never recorded. */
  readonly failure?: { readonly error: TriptychError; readonly atMs: number };
}

export interface AttemptPlan {
  /** Eligible replicas, best first. The list can change between steps if the ring changes. */
  readonly candidates: readonly NodeId[];
  /** In start order. */
  readonly attempts: readonly Attempt[];
  /** Whether a write may already have been applied, which makes further retries worthwhile. */
  readonly uncertain: boolean;
  /** Whether the hedge budget allows another parallel attempt. */
  readonly mayHedge: boolean;
  /**
   * Returns the time at which a node will count as unreachable if it stays silent: -Infinity if it is down, Infinity if it is
   * responding.
   */
  readonly outOfReachFromMs: (node: NodeId) => number;
  readonly nowMs: number;
  readonly deadlineMs: number;
  readonly policy: AttemptPolicy;
}

export type NextStep =
  | { readonly kind: 'try'; readonly node: NodeId; readonly why: 'first' | 'failover' | 'hedge' }
  /** Wait until an attempt ends, or until `untilMs`. */
  | { readonly kind: 'wait'; readonly untilMs: number }
  | { readonly kind: 'give-up'; readonly why: GiveUp };

export type GiveUp = 'deadline' | 'refused' | 'exhausted';

/** Number of coordinators that must report no quorum before the client gives up. */
const QUORUM_REFUSALS = 2;

/** A node that is behind because of its disk reserve reports no quorum without having asked its peers (write-admission.ts). */
function isNoQuorumConfirmed(attempts: readonly Attempt[]): boolean {
  const reports = attempts.filter(({ failure }) => failure?.error.about === 'quorum' && !('behind' in failure.error.details));
  return new Set(reports.map(({ node }) => node)).size >= QUORUM_REFUSALS;
}

/**
 * Returns the delay, in ms, before a pending first attempt must be examined. Until then, `nextStep` could only decide to wait.
 */
export const firstLookAfterMs = ({ hedgeAfterMs, doubtAfterMs }: AttemptPolicy): number => Math.min(hedgeAfterMs, doubtAfterMs);

export function nextStep(plan: AttemptPlan): NextStep {
  const { attempts, outOfReachFromMs, nowMs, deadlineMs, policy } = plan;
  if (nowMs >= deadlineMs) return { kind: 'give-up', why: 'deadline' };
  const pending = attempts.filter(({ failure }) => failure === undefined);
  if (attempts.some(({ failure }) => failure !== undefined && failure.error.about === 'request')) {
    // A write in flight may still be acknowledged, which is a better result than an unknown outcome.
    const awaited = plan.uncertain && pending.length > 0;
    return awaited ? { kind: 'wait', untilMs: deadlineMs } : { kind: 'give-up', why: 'refused' };
  }
  const noQuorum = afterNoQuorum(plan, pending);
  if (noQuorum !== null) return noQuorum;

  const waitedFor = pending.filter(
    ({ node, startedAtMs }) => startedAtMs + policy.doubtAfterMs > nowMs || outOfReachFromMs(node) > nowMs,
  );
  const lookAtMs = Math.min(nextPartitionCheckMs(plan), ...waitedFor.map((attempt) => nextLookMs(attempt, plan)));
  const waitUntil = (atMs: number): NextStep => ({ kind: 'wait', untilMs: Math.min(atMs, lookAtMs, deadlineMs) });
  const lateAtMs = Math.max(...waitedFor.map(({ startedAtMs }) => startedAtMs + policy.hedgeAfterMs));
  if (lateAtMs > nowMs) return waitUntil(lateAtMs);

  const next = nextCandidate(plan, pending);
  if (next === undefined) return pending.length === 0 ? { kind: 'give-up', why: 'exhausted' } : waitUntil(deadlineMs);
  if (next.readyAtMs > nowMs) return waitUntil(next.readyAtMs);
  if (waitedFor.length === 0) return { kind: 'try', node: next.node, why: attempts.length === 0 ? 'first' : 'failover' };
  return plan.mayHedge ? { kind: 'try', node: next.node, why: 'hedge' } : waitUntil(deadlineMs);
}

/** Returns when to re-examine a pending attempt, because its node may have become unreachable by then. */
function nextLookMs({ node, startedAtMs }: Attempt, { outOfReachFromMs, nowMs, policy: { doubtAfterMs } }: AttemptPlan): number {
  const doubtedMs = startedAtMs + doubtAfterMs;
  return doubtedMs > nowMs ? doubtedMs : Math.min(outOfReachFromMs(node), nowMs + doubtAfterMs);
}

/** Returns when to apply rule 4 again. It depends on all candidates, including those whose attempts have ended. */
function nextPartitionCheckMs({ candidates, attempts, outOfReachFromMs, nowMs, policy }: AttemptPlan): number {
  const isWaitingForSilent = attempts.some(({ node, failure }) => failure === undefined && outOfReachFromMs(node) <= nowMs);
  if (!isWaitingForSilent || !attempts.some(({ failure }) => failure?.error.about === 'quorum')) return Infinity;
  return Math.min(
    nowMs + policy.doubtAfterMs,
    ...candidates.map((node) => outOfReachFromMs(node)).filter((atMs) => atMs > nowMs),
  );
}

/** Applies rule 4 after a coordinator has reported no quorum. Returns null if the rule does not decide the next step. */
function afterNoQuorum(
  { candidates, attempts, uncertain, outOfReachFromMs, nowMs, policy }: AttemptPlan,
  pending: readonly Attempt[],
): NextStep | null {
  const told = attempts.filter(({ failure }) => failure !== undefined && failure.error.about === 'quorum');
  if (told.length === 0) return null;
  const others = candidates.filter((node) => !told.some((attempt) => attempt.node === node));
  const unasked = others.find((node) => !attempts.some((attempt) => attempt.node === node));
  if (unasked !== undefined && (uncertain || !isNoQuorumConfirmed(told))) return { kind: 'try', node: unasked, why: 'failover' };
  // A read never retries a node that has failed, but a write with an unknown outcome may.
  const hopes = uncertain ? others : others.filter((node) => pending.some((attempt) => attempt.node === node));
  if (hopes.length === 0) return null;
  const isPartitioned = candidates.filter((node) => outOfReachFromMs(node) > nowMs).length <= candidates.length / 2;
  const needsAll = told.some(({ failure }) => failure!.error.details['needed'] === candidates.length);
  const isHopeless =
    (isPartitioned || needsAll || isNoQuorumConfirmed(told)) &&
    hopes.every((node) => outOfReachFromMs(node) <= nowMs) &&
    pending.every(({ startedAtMs }) => startedAtMs + policy.doubtAfterMs <= nowMs);
  return isHopeless ? { kind: 'give-up', why: 'exhausted' } : null;
}

/**
 * Returns the next candidate and the earliest time to try it. The candidate with the fewest attempts wins, and rank breaks ties.
 */
function nextCandidate(
  { candidates, attempts, uncertain, policy }: AttemptPlan,
  pending: readonly Attempt[],
): { node: NodeId; readyAtMs: number } | undefined {
  if (!uncertain && isNoQuorumConfirmed(attempts)) return undefined;
  const limit = uncertain ? policy.attemptsPerReplica : 1;
  let best: { node: NodeId; tries: number; readyAtMs: number } | undefined;
  for (const node of candidates) {
    if (pending.some((attempt) => attempt.node === node)) continue;
    const earlier = attempts.filter((attempt) => attempt.node === node);
    const tries = earlier.length;
    if (tries >= limit || (best !== undefined && best.tries <= tries)) continue;
    best = {
      node,
      tries,
      readyAtMs: tries === 0 ? -Infinity : earlier[tries - 1]!.failure!.atMs + backoffMs(tries, policy.retryPauseMs, Infinity, 1),
    };
  }
  return best;
}

/**
 * Whether any attempt may have applied the write. That is the case if an attempt is still pending, or failed with an error that
 * leaves the outcome unknown. A corruption error leaves the outcome unknown, because the coordinator may detect the damage after
 * forwarding the write to other replicas.
 */
export function mayBeApplied(attempts: readonly Attempt[]): boolean {
  return attempts.some(
    ({ failure }) => failure === undefined || failure.error.applied === 'unknown' || failure.error.about === 'copy',
  );
}
