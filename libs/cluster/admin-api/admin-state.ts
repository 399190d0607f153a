/**
 * The responses to `GET /admin/state`. Every producer and every reader uses these types, so a field that is renamed on one side
 * fails to compile.
 *
 * During a rolling upgrade, a reader also receives the state of the previous release. A field that this release added is therefore
 * optional. Nested objects declare only the fields that some reader uses.
 */
import type { CacheState } from '@app/cache';
import type { FollowerLag, RingMember } from '@app/contracts';
import type { ProcessProblem } from '@app/metrics';
import type { StorageEngine, StoreNodeStats, StoreUsage, Survival } from '@app/store';
import type { LatencyCounts } from '@app/time';
import type { CallAccount } from '@app/wire';

/** The fields that store nodes and gateways share. */
export interface CommonState {
  readonly release: string | null;
  readonly zone: string;
  /** Null if TLS is off. */
  readonly tls: { readonly unprotectedConnections: number } | null;
  readonly draining: boolean;
  /** Null if the process is ready. */
  readonly notReadyReason: string | null;
  readonly problems: readonly ProcessProblem[];
  readonly handshakeFailures: readonly object[];
  /** The clock of the process, as Unix time in ms. */
  readonly wallMs: number;
  /** When the process started, as Unix time in ms. Absent in 0.4.0. */
  readonly startedAtMs?: number;
}

export interface StoreNodeState extends CommonState {
  readonly node: string;
  readonly region: string;
  readonly clusterId: string;
  readonly replicationFactor: number;
  /** The number of workers that the node's host is configured to run. */
  readonly workers: number;
  /** Whether an operator has cancelled the change to that number since the host started. Only the first worker reports this. */
  readonly isResizeCancelled: boolean;
  /** Why the members reject the change to that number until an operator intervenes, or null. Only the first worker reports this. */
  readonly resizeObstacle: string | null;
  readonly faults: 'on' | 'off';
  /** What recovery found at startup, including how the previous run ended. */
  readonly recovery: object;
  /** Null unless the data directory was restored from a backup. */
  readonly restorePoint: string | null;
  readonly storage: {
    readonly state: StorageEngine['state'] | 'full';
    readonly failure: string | null;
    readonly durableLsn: number;
  };
  /** The file system of the data directory. Null if it cannot be read. */
  readonly disk: { readonly usedBytes: number; readonly freeBytes: number } | null;
  /** Unix time, or null if the node has recorded no backup. */
  readonly lastBackupMs: number | null;
  readonly usage: StoreUsage;
  readonly purge: {
    /** The node's files hold nothing that was deleted before this Unix time. Null until its second purge. */
    readonly purgedBeforeMs: number | null;
    /** The setting `purge-within`. */
    readonly withinMs: number;
    /** The directories that were set aside, which no purge reaches. */
    readonly setAside: readonly string[];
  };
  readonly store: {
    /** The requests sent to peers, by kind. */
    readonly asked: { readonly apply: number };
    readonly damagedRows: number;
    /** `table/row` */
    readonly firstDamagedRow: string | null;
    readonly hints: {
      readonly waitingCount: number;
      readonly stored: number;
      readonly replayed: number;
      readonly dropped: number;
      readonly targets: Readonly<Record<string, { readonly waitingCount: number }>>;
    };
    readonly antiEntropy: {
      readonly isReady: boolean;
      readonly rowsRepaired: number;
      readonly agreedAgoMs: Readonly<Record<string, number | null>>;
    };
    readonly summary: { readonly isTreeReady: boolean; readonly areCountsReady: boolean };
    /** Each index as `TABLE/LIST`. 0.4.0 reports none. */
    readonly indexes?: readonly { readonly index: string; readonly phase: 'building' | 'paused' | 'ready' | 'dropping' }[];
    readonly slotSync: {
      readonly waitingSlots: number;
      readonly syncedSlots: number;
      readonly rowsCompared: number;
      readonly rowsPulled: number;
    };
    readonly witness: Pick<StoreNodeStats['witness'], 'standing'> & { readonly directory?: { readonly id: string } };
    readonly membership: ReportedMembership;
    readonly watches: { readonly watches: number };
    readonly followers: readonly FollowerLag[];
  };
  readonly wire: {
    readonly connections: number;
    readonly callsInFlight: number;
    /** The messages received, by peer and kind. */
    readonly heard: Readonly<Record<string, Readonly<Record<string, number>>>>;
    readonly served: CallAccount;
    readonly made: CallAccount;
  };
  readonly peers: Readonly<Record<string, { readonly state: 'up' | 'suspect' | 'down' }>>;
}

export interface ReportedMembership {
  /** 0 until the node has learned the membership. */
  readonly epoch: number;
  readonly phase: 'unknown' | 'stable' | 'joint';
  readonly survive: Survival | null;
  readonly members: readonly RingMember[];
  readonly next: readonly RingMember[] | null;
  readonly features: Features;
}

/** A feature is a capability of a newer release that older releases would misinterpret. */
export interface Features {
  readonly active: readonly string[];
  /** Inactive features, each with the members that do not support it yet. */
  readonly waiting: readonly { readonly feature: string; readonly for: readonly string[] }[];
}

export interface GatewayState extends CommonState {
  readonly gateway: string;
  /** The `NAME@VERSION` of a team's own program. Null for the built-in gateway. */
  readonly application: string | null;
  /** True for an existing application that embeds `TriptychModule`, and does not serve the REST API. */
  readonly isEmbedded: boolean;
  /** Absent in 0.4.0, whose processes delete by the limits that they declare themselves. */
  readonly declaredLimits?: readonly DeclaredLimit[] | undefined;
  /** Whether the gateway serves every caller. Absent in 0.4.0. */
  readonly isOpen?: boolean | undefined;
  /** Whether it has TRIPTYCH_AUTH=off. */
  readonly isOpenByChoice?: boolean;
  /** Also true during a migration. */
  readonly usesCassandra: boolean;
  /** The runtime setting `drained`. */
  readonly drained: boolean;
  /** Null until the settings have been read. */
  readonly settingsVersion: number | null;
  /** The code of the error with which the gateway rejects requests, or null. */
  readonly obstacle: string | null;
  /** `answered` counts the responses by status class, such as `2xx`. */
  readonly requests: {
    readonly inFlight: number;
    readonly answered: Readonly<Record<string, number>>;
    readonly abandoned: number;
  };
  /** The number of requests since the process started, excluding health checks. */
  readonly clientRequests: number;
  /** The latency histograms, by status class. */
  readonly latencies: Readonly<Record<string, LatencyCounts>>;
  readonly admission: object;
  /** The followers on Cassandra. Store nodes report the others. */
  readonly followers: readonly FollowerLag[];
  /** Null if the gateway has no cache nodes. */
  readonly cache: CacheState | null;
  readonly store: {
    readonly nodes: readonly { readonly node: string; readonly connection: string }[];
    /** The checked report of an application's replica omits them. */
    readonly attempts?: {
      readonly requests: number;
      readonly attempts: number;
      readonly failovers: number;
      readonly hedges: number;
    };
    readonly circuits: readonly { readonly circuit: string; readonly state: 'closed' | 'open' | 'half-open' }[];
  };
}

/** What a host reports for both of its roles while it waits for the cluster to bootstrap. */
export type WaitingState = Pick<CommonState, 'release' | 'notReadyReason'>;

/** The state of a store node or a gateway that may still be a waiting host. */
export type StoreReport = Partial<StoreNodeState>;
export type GatewayReport = Partial<GatewayState>;

/** A state as this release reports it: no field is optional, even in nested objects. */
export type Current<State> = State extends string | number | boolean | null | readonly unknown[]
  ? State
  : { [Field in keyof State]-?: Current<State[Field]> };

/** The limits with which a process has declared a list that it may write. */
export interface DeclaredLimit {
  /** `TABLE.LIST.OWNER`. */
  readonly list: string;
  readonly keepNewest?: number | undefined;
  readonly expireAfterMs?: number | undefined;
}
