/** What a store node reports about itself. */
import type { NodeId } from '@app/contracts';
import type { ReportedLag } from './rows/change-journals.js';
import type { EngineStats } from '../ports/storage-engine.js';
import type { PeerRequestBody } from '../ports/transport.js';
import type { AntiEntropyStats } from './repair/anti-entropy.js';
import type { MembershipStatus } from './membership/cluster-members.js';
import type { FailureDetectorStats, PeerStatus } from './membership/failure-detector.js';
import type { HintStats } from './replication/hinted-handoff.js';
import type { PeerLatency } from './replication/latency-tracker.js';
import type { IndexStatus } from './owners/index-upkeep.js';
import type { RegionsStatus } from './regions/region-parts.js';
import type { RowReleaseStats } from './membership/row-release.js';
import type { SummaryStats } from './summary/row-summary.js';
import type { RowWatchStats } from './rows/row-watch.js';
import type { SlotSyncStats } from './repair/slot-sync.js';
import type { WitnessStats } from './membership/witness.js';
import type { ScrubStats } from './repair/scrubber.js';
import type { ContainmentStats } from './containment.js';

export interface StoreNodeStats {
  readonly engine: EngineStats;
  readonly asked: Readonly<Record<PeerRequestBody['kind'], number>>;
  readonly damagedRows: number;
  /** One of those rows, as `table/row`. */
  readonly firstDamagedRow: string | null;
  readonly rebuiltRows: number;
  readonly containment: ContainmentStats;
  readonly hints: HintStats;
  /** Writes that this node passed on because their coordinator did not confirm them. */
  readonly relayedWrites: number;
  readonly antiEntropy: AntiEntropyStats;
  readonly scrub: ScrubStats;
  readonly summary: SummaryStats;
  /** @internal */
  readonly indexes: readonly IndexStatus[];
  readonly slotSync: SlotSyncStats;
  readonly witness: WitnessStats;
  readonly membership: MembershipStatus;
  readonly regions: RegionsStatus;
  readonly release: RowReleaseStats;
  readonly watches: RowWatchStats;
  /** @internal */
  readonly followers: readonly ReportedLag[];
  readonly peers: Readonly<Record<NodeId, PeerStatus & PeerLatency>>;
  readonly stalls: FailureDetectorStats['stalls'];
  readonly stalledMs: FailureDetectorStats['stalledMs'];
}
