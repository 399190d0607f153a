/**
 * Messages between the supervisor and the browser console. This file contains only types, so the page bundles no library code.
 * The stream sends the full state once, and then each changed part in full. A browser that falls behind receives the full state
 * again instead of a backlog.
 */

/**
 * Streamed by `GET /console/events?user=ann`: one `state` event, then `changed` events with the changed parts. A `ping`
 * event follows every second, so that a page notices a silent server.
 */
export interface ConsoleState {
  /** Null while the console has no recent responses to judge. */
  readonly verdict: ConsoleVerdict | null;
  readonly cluster: ConsoleCluster;
  readonly processes: readonly ConsoleProcess[];
  readonly zones: readonly ConsoleZone[];
  /** Absent or empty if the cluster has no other regions. All other parts describe only the console's own region. */
  readonly regions?: readonly ConsoleRegion[];
  readonly nodes: readonly ConsoleNode[];
  /** Ordered by gateway and dependency. */
  readonly circuits: readonly ConsoleCircuit[];
  /** Absent or null if no gateway reports cache nodes. */
  readonly cache?: ConsoleCache | null;
  readonly list: ConsoleList | null;
  /** Oldest first, at most 100. */
  readonly events: readonly ConsoleEvent[];
}

/** The verdict of `triptych status`. */
export interface ConsoleVerdict {
  /** `qualified` is a positive verdict with a finding, a problem or a caveat. */
  readonly level: 'healthy' | 'qualified' | 'negative';
  readonly summary: string;
  /** The findings and problems that `triptych status` prints above its verdict. */
  readonly details: readonly { readonly detail: string; readonly remedy: string | null }[];
}

/** What the processes of a zone or region report, or what their supervisor knows. `checking` means that they have not been asked yet. */
export type ZoneState =
  | 'up'
  | 'partly up'
  | 'checking'
  | 'starting'
  | 'paused'
  | 'dead'
  | 'unreachable'
  | 'cut off'
  | 'no quorum'
  | 'disk full'
  | 'not ready';

export interface ConsoleCluster {
  readonly clusterId: string;
  readonly replicationFactor: number;
  /** Null until a store node has responded. */
  readonly epoch: number | null;
  readonly phase: 'unknown' | 'stable' | 'joint';
  /** Whether this console may inject faults into a zone. */
  readonly faults: boolean;
  /** Set if this console can neither control processes nor write to lists. */
  readonly readOnly?: boolean;
}

export interface ConsoleProcess {
  readonly name: string;
  readonly role: 'gateway' | 'store' | 'cassandra' | 'cache' | 'round-robin';
  readonly zone: string | null;
  /** `unreachable` if the process should be running, but did not respond to the last poll. */
  readonly state: 'waiting' | 'starting' | 'running' | 'paused' | 'stopping' | 'exited' | 'unreachable';
}

export interface ConsoleRegion {
  readonly name: string;
  readonly isOwn: boolean;
  /** For a region of another supervisor, this is only the state of the link: `up` or `unreachable`. */
  readonly state: ZoneState;
  /** Whether the region still rejects clients, because it has not caught up. */
  readonly isJoining: boolean;
  /** The region's own pages. Null unless this console's supervisor runs the region, and can therefore act on it. */
  readonly pages: { readonly console: string | null; readonly tv: string | null } | null;
  /** What the region reports about each linked region. Empty if it was not asked or did not respond. */
  readonly links: readonly ConsoleRegionLink[];
}

export interface ConsoleRegionLink {
  readonly name: string;
  readonly isReachable: boolean;
  /** The region has everything that `name` acknowledged before `atMs`, in Unix ms. Null until a pull round has completed. */
  readonly watermark: { readonly atMs: number; readonly ageS: number } | null;
  /** How long a write takes until `name` acknowledges it. Null if none was shipped recently. */
  readonly shippingDelayMs: number | null;
}

export interface ConsoleZone {
  readonly zone: string;
  readonly state: ZoneState;
  /** Measured at the zone's gateways since the previous sample. Null unless a gateway responded both times. */
  readonly sample: ZoneSample | null;
  /** The fault that this console has injected and not yet cleared. It has no part in `state`. */
  readonly harm: 'slow' | 'cut' | null;
}

export interface ZoneSample {
  /** Unix time in ms. */
  readonly atMs: number;
  readonly requestsPerSecond: number;
  /** Responses with status 5xx, plus requests that the client abandoned. No figure includes event streams. */
  readonly errorsPerSecond: number;
  /** Latency of completed requests in ms, accurate to 10%. Null if there were none. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  readonly inFlight: number;
}

export interface ConsoleNode {
  readonly node: string;
  readonly zone: string;
  /** The node's fraction of all replicated data, 0 to 1. Null if the node is not a member. */
  readonly share: number | null;
  /** Null while the node is not responding. */
  readonly told: NodeTold | null;
}

export interface NodeTold {
  readonly isReady: boolean;
  readonly storage: string;
  readonly down: readonly string[];
  readonly hintsWaiting: number;
  readonly hintsReplayed: number;
  /** Rows repaired by anti-entropy since the node started. */
  readonly rowsRepaired: number;
  readonly damagedRows: number;
  /** Number of slots in which this node cannot vote until they are synced. */
  readonly slotsUnsynced: number;
  /** The peer whose tree least recently matched this node's. `agoMs` is null if it has not matched since startup. */
  readonly leastAgreed: { readonly peer: string; readonly agoMs: number | null } | null;
}

export interface ConsoleCircuit {
  readonly gateway: string;
  /** A service, such as `rows`, or a dependency and its instance, such as `store-read/a1`. */
  readonly circuit: string;
  readonly state: 'closed' | 'open' | 'half-open';
}

/** The cache, summed over the gateways that responded. */
export interface ConsoleCache {
  readonly zones: readonly {
    readonly zone: string;
    readonly isWriteOnly: boolean;
    /** 0 to 1, over the last 30 to 40 seconds. Null without lookups. */
    readonly hitRate: number | null;
    /** `downFor` lists the gateways whose circuit for the node is not closed, and `failure` is the reason that the first one gives. */
    readonly nodes: readonly { readonly address: string; readonly downFor: readonly string[]; readonly failure: string | null }[];
  }[];
  /** The number of reads since the gateways started, by result. */
  readonly apps: readonly { readonly app: string; readonly reads: Readonly<Record<string, number>> }[];
}

/** A user's list as stored on each replica's disk. */
export interface ConsoleList {
  readonly user: string;
  readonly replicas: readonly ReplicaRow[];
}

export interface ReplicaRow {
  readonly node: string;
  readonly zone: string;
  /** Null if the replica did not respond. */
  readonly row: HeldRow | null;
}

/** A store node's response to `GET /admin/rows/{table}/{row}`. */
export interface HeldRow {
  /** 32 hex digits. Two replicas have the same digest if and only if their rows are identical. */
  readonly digest: string;
  readonly vote: boolean;
  readonly damaged: boolean;
  readonly itemCount: number;
  /** The applied operations, as inclusive counter intervals per actor. */
  readonly context: readonly ContextInterval[];
  /** Operations that were superseded before they arrived. */
  readonly void: readonly ContextInterval[];
  /** In list order, at most 200. */
  readonly items: readonly HeldItem[];
}

export interface ContextInterval {
  readonly actor: string;
  readonly from: number;
  readonly to: number;
}

export interface HeldItem {
  readonly item: string;
  readonly position: string;
  readonly versions: readonly HeldVersion[];
}

export interface HeldVersion {
  readonly facet: 'cell' | 'place' | 'update';
  /** `actor:counter`. */
  readonly dot: string;
  /** Write time, as Unix time in ms. */
  readonly atMs: number;
  readonly superseded: readonly string[];
  /** Null for a `place` facet. For an `update`, its fields. */
  readonly value: string | null;
}

export interface ConsoleEvent {
  readonly id: number;
  readonly atMs: number;
  readonly kind: 'process' | 'action' | 'circuit' | 'repair' | 'ring' | 'write';
  readonly zone: string | null;
  readonly text: string;
}

/** The action in `POST /console/zones/{zone}/{action}`. `heal` undoes all the others. `{zone}` can also name a region. */
export type ZoneAction = 'kill' | 'pause' | 'slow' | 'cut' | 'heal';

export interface ActionAnswer {
  readonly done: boolean;
  readonly text: string;
}

/** The gateway's result, relayed when the console adds or removes an item. */
export interface WriteAnswer {
  /** Null if the gateway did not respond. */
  readonly status: number | null;
  readonly tookMs: number;
  /** For example, `quorum, 2/3 replicas in zone-a, zone-b`. */
  readonly achieved: string | null;
  readonly problem: string | null;
}
