/** A store node's ports, identity and settings. */
import type { NodeId, SystemRows } from '@app/contracts';
import type { Clock, Random, TokenBucketPolicy } from '@app/time';
import type { Membership } from '../core/membership/membership.js';
import type { TableSchema } from '../core/row/table-schema.js';
import type { ClusterView } from './membership/cluster-view.js';
import type { Compressor } from '../ports/compressor.js';
import type { DirectoryMemory } from '../ports/directory-memory.js';
import type { RegionTransport } from '../ports/region-transport.js';
import type { Recovery, StorageEngine } from '../ports/storage-engine.js';
import type { PeerTransport } from '../ports/transport.js';
import type { AntiEntropySettings } from './repair/anti-entropy.js';
import type { FailureDetectorSettings } from './membership/failure-detector.js';
import type { HintSettings } from './replication/hinted-handoff.js';
import type { SummarySettings } from './summary/row-summary.js';
import type { RowWatchLimits } from './rows/row-watch.js';
import type { SlotSyncSettings } from './repair/slot-sync.js';
import type { ScrubSettings } from './repair/scrubber.js';

export interface StoreNodeOptions {
  readonly view: ClusterView;
  readonly engine: StorageEngine;
  readonly transport: PeerTransport;
  readonly clock: Clock;
  readonly random: Random;
  /** Compresses slot streams. Without it, the node syncs row by row, both as a source and as a receiver. */
  readonly compressor?: Compressor | undefined;
  /** Hash key for row digests: 16 bytes, identical on all nodes of the cluster. */
  readonly digestKey: Uint8Array;
  /** The name of this node's region, and the id from which `digestKey` is derived. Both default to the cluster id. */
  readonly region?: { readonly name: string; readonly storeId: string };
  /** Without it, linked regions are unreachable. */
  readonly regionTransport?: RegionTransport;
  readonly tables: readonly TableSchema[];
  /** Default: none. @internal */
  readonly systemRows?: readonly SystemRows[] | undefined;
  /** Returns whether a process of 0.4.0 is connected to this node. Default: never. @internal */
  readonly hasEarlierCallers?: () => boolean;
  readonly hedgeBudget?: TokenBucketPolicy;
  readonly failureDetector?: FailureDetectorSettings;
  readonly hints?: HintSettings;
  readonly antiEntropy?: AntiEntropySettings;
  readonly scrub?: ScrubSettings;
  readonly summary?: SummarySettings;
  readonly slotSync?: Partial<SlotSyncSettings>;
  readonly watches?: RowWatchLimits;
  readonly inlineRowBytes?: number;
  /** The state of the data directory when it was opened. Default: a new directory. */
  readonly recovery?: Pick<
    Recovery,
    'isNew' | 'cleanStop' | 'sameDirectory' | 'isCut' | 'wasPeriodic' | 'hasUpdates' | 'hasUpserts' | 'hasOverflow'
  >;
  /** Without it, slots whose replicas have all lost their disks are served empty. @internal */
  readonly directoryMemory?: DirectoryMemory | undefined;
  readonly founding: Membership | null;
  /** Nodes to ask for the membership, in addition to the known members. */
  readonly seeds?: readonly NodeId[];
  /** Called at startup (if the members are known) and whenever the members change. */
  readonly onMembers?: () => void;
  /** Receives each unexpected error that the node has contained. Must not throw. */
  readonly onFault?: (error: unknown) => void;
}
