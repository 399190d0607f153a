export {
  abridged,
  abridgedEvent,
  apartFromWrites,
  Fingerprint,
  forgottenWith,
  isLong,
  withoutContext,
} from './core/causality/abridged-context.js';
export { CausalContext } from './core/causality/causal-context.js';
export { actorIdFrom, type Dot } from './core/causality/dot.js';
export {
  decodeSeen,
  encodeSeen,
  isEncodedSeen,
  isFingerprint,
  isForeign,
  NOTHING_SEEN,
  type PendingDot,
  mergeSeen,
  type SeenRow,
  seenStillAhead,
} from './core/causality/seen-row.js';
export {
  listedWrites,
  seenAfterAllAcknowledged,
  seenAfterLostBatch,
  seenAfterLostClear,
  seenAfterWrites,
} from './core/causality/seen-batch.js';
export { ByteReader } from './core/codec/byte-reader.js';
export { ByteWriter } from './core/codec/byte-writer.js';
export { decodeProposal, isProposal, laneOf } from './core/conditions/decree.js';
export { indexName, indexOfRow } from './core/row/owner-entries.js';
export { indexNotReady } from './node/owners/list-owners.js';
export { FORMAT_9_FEATURE, indexesIn } from './core/membership/features.js';
/** @internal */
export { overflowNotActive } from './node/membership/activate-overflow.js';
export { followedBy } from './core/row/superseded-dots.js';
export { decodeDelta, type Delta, encodeDelta, isCell } from './core/row/delta.js';
export { decodeBatch, deltasOf, encodeBatch, type PreparedItem } from './core/row/prepared-batch.js';
export { parseLevel, replicasRequired } from './core/quorum/consistency-level.js';
export { Silence } from './core/snitch/silence.js';
export { checkLayout } from './core/ring/check-layout.js';
export { tokenOf, type Token } from './core/ring/token.js';
export { replicaSets, type ReplicaSet, type ReplicaSets } from './core/ring/replica-sets.js';
export { TokenRing } from './core/ring/token-ring.js';
export { namesOf } from './core/row/row-names.js';
export { VALUE_MAX_BYTES, type TableSchema } from './core/row/table-schema.js';
export { processIdentity } from './adapters/process-identity.js';
export {
  COMMIT,
  decodeClientReply,
  encodeClientRequest,
  LIST,
  PREPARE,
  type MessageCodec,
} from './core/codec/client-messages.js';
export { sipHash128 } from './core/codec/sip-hash.js';
export { hostOf, hostsIn, workersIn } from './core/membership/hosts.js';
export { latestFirst } from './core/membership/latest-first.js';
export {
  initialMembership,
  isInHistory,
  type HistoryEntry,
  type MemberChange,
  type Membership,
} from './core/membership/membership.js';
export type { ChangeStatus } from './core/membership/change-progress.js';
export type { NodeBackupState, MarkAnswer } from './core/backup/backup-messages.js';
export type { NodeRestoreState } from './core/backup/restore-messages.js';
export { mergeHistories, recordedLocation } from './core/backup/history-record.js';
export type { Mark } from './core/backup/mark.js';
export { missingFor } from './core/backup/mark-coverage.js';
export { markNode } from './node/backup/backup-state.js';
export { judgeMark, latestOf } from './node/backup/judge-mark.js';
export { lastBackupMs } from './node/backup/last-backup.js';
export { placeMark } from './node/backup/place-mark.js';
export { backgroundCall } from './node/ask-peer.js';
export { ClusterView, imbalancesOf, ringOf } from './node/membership/cluster-view.js';
export type { ChangeAnswer } from './node/membership/member-changes.js';
export type { RegionChange } from './core/regions/region-change.js';
export type { RegionLinkStatus, RegionsStatus } from './node/regions/region-parts.js';
export type { Survival } from './core/ring/check-layout.js';
export { LIST_LIMIT_MAX } from './node/input/client-requests.js';
export { isRowKey } from './node/input/fields.js';
export type { StoreNodeOptions } from './node/store-node-options.js';
export type { StoreNodeStats } from './node/store-node-stats.js';
export { IDENTITY_FILE } from './node/storage/data-directory.js';
export { StoreNode } from './node/store-node.js';
export type { EngineStats, Recovery, StorageEngine } from './ports/storage-engine.js';
export type { PeerReply, PeerRequest, PeerTransport } from './ports/transport.js';
export { regionTagOf } from './core/regions/region-tag.js';
export type { StoreUsage } from './server/sharing/store-usage.js';
