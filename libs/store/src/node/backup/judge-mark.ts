/**
 * Decides whether the nodes that recorded a backup's mark hold every write that was acknowledged before the mark, even during a
 * membership change.
 *
 * The members are taken from the latest epoch that these nodes report. In a joint epoch (one with a membership change in
 * progress), the old members are used. Every write needs a quorum of them (row model, F18), and they drop no rows until the
 * change ends. A majority of each row's old replicas is therefore enough, and the joining node is not needed.
 *
 * However, the change may have ended without these nodes knowing. A write in the next epoch needs only the new replicas, so all
 * the old replicas that recorded the mark could have missed that write. A mark in a joint epoch therefore also needs proof that
 * no such write exists. A stable epoch needs no such proof. Before a change can end, a new replica must sync from a majority of
 * the old replicas, and they learn of the change from that sync.
 */
import type { NodeId, RingMember } from '@app/contracts';
import type { NodeBackupState } from '../../core/backup/backup-messages.js';
import { missingFor } from '../../core/backup/mark-coverage.js';
import { hostsIn } from '../../core/membership/hosts.js';
import { latestFirst } from '../../core/membership/latest-first.js';
import { replicaSets } from '../../core/ring/replica-sets.js';
import { ringOf } from '../membership/cluster-view.js';

export type MarkVerdict =
  | {
      readonly kind: 'complete';
      readonly epoch: number;
      /** The members; during a membership change, the old members. */
      readonly members: readonly RingMember[];
      /**
       * The nodes that still hold every write they acknowledged. Only the rows that `members` assigns to a node are considered.
       */
      readonly complete: ReadonlySet<string>;
    }
  /** Too many replicas of some row are down or not up to date. */
  | { readonly kind: 'incomplete'; readonly missing: readonly NodeId[] }
  /** The nodes are moving to a new epoch, which usually takes less than a second. */
  | { readonly kind: 'between-epochs' };

/** @param states the state of each node that responded, by node id */
export function judgeMark(states: ReadonlyMap<string, NodeBackupState>, replicationFactor: number): MarkVerdict {
  const latest = latestOf(states.values());
  if (latest === null) return { kind: 'between-epochs' };
  const { epoch, members } = latest;
  const isCurrent = (state: NodeBackupState): boolean =>
    state.epoch === epoch || (state.epoch === epoch - 1 && JSON.stringify(state.members) === JSON.stringify(members));
  const complete = nodesWhere(states, (state) => state.isComplete && isCurrent(state));
  const missing = missingAmong(members, replicationFactor, complete);
  if (missing !== null) {
    const isLagging = missing.some((node) => states.has(node) && !isCurrent(states.get(node)!));
    return isLagging ? { kind: 'between-epochs' } : { kind: 'incomplete', missing };
  }
  if (latest.phase === 'joint' && mayHaveEnded(latest, states, complete, replicationFactor)) return { kind: 'between-epochs' };
  return { kind: 'complete', epoch, members, complete };
}

/** Returns the state with the highest epoch, or null if no node knows its membership yet. */
export function latestOf(states: Iterable<NodeBackupState>): NodeBackupState | null {
  return latestFirst(states).find(({ epoch }) => epoch > 0) ?? null;
}

/** Returns whether a write may have been acknowledged in the epoch that follows this joint epoch. */
function mayHaveEnded(
  { members, next }: NodeBackupState,
  states: ReadonlyMap<string, NodeBackupState>,
  complete: ReadonlySet<string>,
  replicationFactor: number,
): boolean {
  // The next epoch needs the votes of a majority of the old hosts.
  const voters = hostsIn(members);
  const withoutVote = voters.filter(({ node }) => states.get(node)?.mayHaveVoted === false);
  if (2 * withoutVote.length >= voters.length) return false;
  // A write in the next epoch needs a majority of the new replicas.
  return next === null || missingAmong(next, replicationFactor, complete) !== null;
}

const missingAmong = (
  members: readonly RingMember[],
  replicationFactor: number,
  nodes: ReadonlySet<string>,
): readonly NodeId[] | null => missingFor(replicaSets(ringOf(members, replicationFactor)).sets, nodes);

const nodesWhere = (states: ReadonlyMap<string, NodeBackupState>, holds: (state: NodeBackupState) => boolean): Set<string> =>
  new Set([...states].filter(([, state]) => holds(state)).map(([node]) => node));
