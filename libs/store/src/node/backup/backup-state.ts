/**
 * Reports this node's state to a backup. The backup uses that state to decide whether a mark, a record that it writes to each
 * node's log, is a complete restore point (judge-mark.ts).
 */
import type { NodeBackupState, MarkAnswer } from '../../core/backup/backup-messages.js';
import type { Mark } from '../../core/backup/mark.js';
import { OVERFLOW_FEATURE, UPDATES_FEATURE, UPSERTS_FEATURE } from '../../core/membership/features.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { ringOf } from '../membership/cluster-view.js';
import type { StoreNode } from '../store-node.js';
import { placeMark } from './place-mark.js';

export interface MarkedNode {
  readonly node: Pick<StoreNode, 'id' | 'stats' | 'members' | 'hasVoteForAll' | 'backupRejection'>;
  readonly engine: Pick<StorageEngine, 'get' | 'write' | 'closeSegment'>;
}

export function backupStateOf(node: MarkedNode['node']): NodeBackupState {
  const {
    witness,
    damagedRows,
    membership: { epoch, phase, members, next, hasVoted, isInDoubt },
  } = node.stats();
  const { membership } = node.members;
  const isKnown = witness.standing !== 'unknown';
  // Ignore slots that the node is still fetching during a membership change: the old replicas hold those rows.
  const hasSlots = membership !== null && node.hasVoteForAll(ringOf(members, membership.replicationFactor).slotsOf(node.id));
  const isComplete = isKnown && hasSlots && damagedRows === 0;
  return { isComplete, epoch, phase, members, next, mayHaveVoted: hasVoted || isInDoubt || !isKnown };
}

/**
 * Writes a mark to the node's log.
 * @param settled called once the mark is durable in a closed segment
 */
export function markNode({ node, engine }: MarkedNode, mark: Mark, settled: (answer: MarkAnswer | Error) => void): void {
  const rejection = node.backupRejection();
  if (rejection !== null) return settled(rejection);
  // Also check the state before the write. Rows that are fetched from now on may be logged after the mark, and would then be
  // missing from the backup.
  const before = backupStateOf(node);
  placeMark(engine, mark, (error, segment) => {
    if (error !== null) return settled(error);
    const after = backupStateOf(node);
    const isComplete = before.isComplete && after.isComplete && before.epoch === after.epoch;
    const hasUpdates = node.members.membership?.features?.includes(UPDATES_FEATURE) === true;
    const hasUpserts = node.members.membership?.features?.includes(UPSERTS_FEATURE) === true;
    const hasOverflow = node.members.membership?.features?.includes(OVERFLOW_FEATURE) === true;
    const features = {
      ...(hasUpdates && { hasUpdates }),
      ...(hasUpserts && { hasUpserts }),
      ...(hasOverflow && { hasOverflow }),
    };
    settled({ ...after, ...features, isComplete, segment, directory: node.stats().witness.directory.id });
  });
}
