/**
 * Messages between a store client and its coordinator. Data is addressed as `table / row / item`: each user's list is one row
 * of a table, and holds the list's items.
 *
 * A write takes two calls. PREPARE has no effect and returns a delta that fully describes the operation; COMMIT applies the
 * delta. COMMIT is idempotent on every replica, so after a timeout, resend the same delta instead of preparing a new one. Callers
 * of the store client treat `delta`, `seen` and `position` as opaque.
 */
import type { NodeId, ZoneId } from './ids.js';

/** See libs/store/src/core/quorum/consistency-level.ts for the guarantees of each level. */
export const CONSISTENCY_LEVELS = ['ANY', 'ONE', 'TWO', 'SESSION', 'QUORUM', 'ALL', 'LINEARIZABLE', 'EACH_QUORUM'] as const;
/** Determines which replicas must respond to a read or acknowledge a write. See docs/use/consistency.md. */
export type ConsistencyLevel = (typeof CONSISTENCY_LEVELS)[number];

/** Cassandra's names for the same levels. Every level except EACH_QUORUM involves only the region that serves the request. */
export const LEVEL_ALIASES: ReadonlyMap<string, ConsistencyLevel> = new Map([
  ['LOCAL_ONE', 'ONE'],
  ['LOCAL_QUORUM', 'QUORUM'],
]);

/** Where an item goes in the list. `before` and `after` name another item, which must be in the list. */
export type Placement = 'first' | 'last' | { readonly before: string } | { readonly after: string };

export interface RowKey {
  readonly table: string;
  readonly row: string;
}

export interface Item {
  readonly item: string;
  /** Opaque. Items are sorted by (position, item) in ASCII order. Changes only when the item is moved or re-added. */
  readonly position: string;
  /** The stored value, at most 8 KiB. */
  readonly value: Uint8Array;
  /** When the value was written or last updated, as Unix time in ms on the coordinator's hybrid logical clock. */
  readonly writtenAtMs: number;
}

export interface RowRequest extends RowKey {
  /** Defaults to the table's level, or QUORUM if the table has none. */
  readonly level?: ConsistencyLevel;
  /** `seen` from the session's last reply for this row, or from the error of its last write. */
  readonly seen?: Uint8Array;
}

export interface RowReply {
  readonly achieved: Achieved;
  /** Send this value with the session's next request. */
  readonly seen: Uint8Array;
}

/** The consistency that a reply actually achieved, which can differ from what was requested. */
export interface Achieved {
  /** The level whose guarantee this reply satisfies. */
  readonly level: ConsistencyLevel;
  readonly node: NodeId;
  readonly zone: ZoneId;
  /** The replicas that responded in time, including the coordinator. `zones` lists their distinct zones. */
  readonly replicas: readonly NodeId[];
  readonly zones: readonly ZoneId[];
  readonly replicationFactor: number;
  /** Whether the replicas disagreed and were repaired before the reply. */
  readonly repaired: boolean;
  readonly hedged: boolean;
  /** Number of distinct row states among these replicas: 1 if all agreed, 0 if none were compared. */
  readonly versions: number;
  /** Whether `level` is the request's fallback, because the requested level could not be achieved. */
  readonly fallback: boolean;
  /**
   * Whether the session had seen data that no replica still holds, or that another region did not deliver in time. If so, its
   * guarantee is broken and `seen` is reset.
   */
  readonly tokenAhead: boolean;
  /** Whether a node that is not a replica of the row stood in for one. If so, the level's guarantees do not hold. */
  readonly sloppy: boolean;
}

export type Operation =
  | {
      readonly kind: 'add';
      readonly value: Uint8Array;
      /**
       * By default, a new item is appended and an existing item stays in place. If a placement is given, an existing item is
       * moved. It keeps its value and timestamp, except in tables with `siblings: 'latest'`, where an add replaces both.
       */
      readonly placement?: Placement;
    }
  | { readonly kind: 'remove' }
  | { readonly kind: 'move'; readonly placement: Placement }
  /** Changes one or more distinct fields of an item's value. The table must be `updatable`. */
  | {
      readonly kind: 'update';
      readonly fields: readonly FieldChange[];
      /** Makes this an upsert: an absent item is created from this value and the fields. Concurrent creations are merged. */
      readonly defaults?: Uint8Array | undefined;
      readonly placement?: undefined;
    };

/** A top-level field of a value that consists of the byte 1 and a JSON object. */
export interface FieldChange {
  readonly name: string;
  /** The new content as JSON text, or null to delete the field. */
  readonly json: string | null;
}

/** PREPARE creates an operation without applying it. It can go to any replica, and be retried until the first COMMIT is sent. */
export interface PrepareRequest extends RowRequest {
  readonly item: string;
  readonly operation: Operation;
  /** A delta that this session sent for the same item, with an unknown outcome. An add or a remove supersedes it. */
  readonly pending?: Uint8Array;
  /**
   * Timestamp for a newly added item, as Unix time in ms, for data copied from elsewhere. The current time is used if this is
   * omitted or more than a minute in the future.
   */
  readonly writtenAtMs?: number;
  /** Limits a remove to the versions that are dated before this time, in ms since 1970. */
  readonly writtenBeforeMs?: number;
  /** @internal See `WriteRequest.refreshAtMs`. */
  readonly refreshAtMs?: number;
  /** @internal See `WriteRequest.isCopy`. */
  readonly isCopy?: true | undefined;
  /** @internal Asks for `found`. The level must be at least a quorum. */
  readonly condition?: {
    /** The dot of an earlier proposal for this row that can never take effect. The new delta reuses it. */
    readonly spareDot?: { readonly actor: string; readonly counter: number } | undefined;
    /** See `ListRequest.forLimits`. */
    readonly forLimits?: true | undefined;
    /** Set if the condition is false for an absent item. The write then adds no item, and reserves no room for one. */
    readonly needsItem?: true | undefined;
  };
}

export interface PrepareReply extends RowReply {
  /** Pass this to COMMIT unchanged. Null if there is nothing to change, in which case no COMMIT is needed. */
  readonly delta: Uint8Array | null;
  /** The item after the write, or the existing item if nothing changes. Null for a remove. */
  readonly item: Item | null;
  /** Records this operation as having an unknown outcome. Send it with COMMIT, whose reply resolves the outcome. */
  readonly seen: Uint8Array;
  /** Confirms that the node received and applied `writtenBeforeMs`. */
  readonly isLimited?: true;
  /** @internal Confirms that the node applied `refreshAtMs`. Only clients of 0.4.0 check it. */
  readonly knowsLimits?: true;
  /**
   * @internal The state on which to check the request's condition. `delta` is then a proposal, whose COMMIT needs `decree`. Absent if
   * the cluster does not decide conditional writes yet.
   */
  readonly found?: { readonly item: Item | null };
}

/** COMMIT applies a prepared delta. Any replica accepts it, at any later time and any number of times. */
export interface CommitRequest extends RowRequest {
  readonly delta: Uint8Array;
  /** @internal Set if `delta` is a proposal. With `close`, the proposal wins its decree only if a replica has already accepted it. */
  readonly decree?: 'take' | 'close';
}

export interface CommitReply extends RowReply {
  /** @internal Another write has taken the proposal's decree, so the proposal can never take effect. */
  readonly isLost?: true;
}

/** PREPARE for 1 to BATCH_ITEMS_MAX distinct items of one row, after one read. */
export interface PrepareBatchRequest extends RowRequest {
  readonly add: readonly NewItem[];
  readonly remove: readonly string[];
  /** @internal See `WriteRequest.refreshAtMs`. */
  readonly refreshAtMs?: number;
  /** @internal See `WriteRequest.isCopy`. */
  readonly isCopy?: true | undefined;
}

export interface PrepareBatchReply extends RowReply {
  /** The results and the deltas (prepared-batch.ts in libs/store). `seen` does not record the deltas. */
  readonly batch: Uint8Array;
  /** @internal Confirms that the node applied `refreshOf`, which 0.4.0 lacks. */
  readonly datesEachAdd?: true;
  /** @internal The updates and creations that the removals found, each with a write that ends with it. Absent if none. */
  readonly updates?: readonly Readonly<Record<'dot' | 'cell', { readonly actor: string; readonly counter: number }>>[];
  /** @internal Confirms that the node applied `refreshAtMs`. Only clients of 0.4.0 check it. */
  readonly knowsLimits?: true;
}

/** PREPARE for a batch of adds to one row, outside a session. If one add is rejected, all are. */
export interface AddAllRequest extends RowKey {
  readonly level?: ConsistencyLevel;
  /**
   * 1 to ITEMS_AT_ONCE_MAX distinct items. New items are appended in this order. In every table, an item with `writtenAtMs`
   * replaces an existing one in place, unless that item's last write is later.
   */
  readonly items: readonly NewItem[];
  /**
   * Adds nothing if a read at the request's level finds any of the items in the row. This saves the caller a separate read. It
   * is not a compare-and-set: a concurrent add may go unnoticed.
   */
  readonly onlyIfNew?: boolean;
  /** @internal See `WriteRequest.isCopy`. */
  readonly isCopy?: true | undefined;
}

export interface NewItem {
  readonly item: string;
  readonly value: Uint8Array;
  /** See `PrepareRequest.writtenAtMs`. */
  readonly writtenAtMs?: number;
}

export interface PrepareAllReply {
  readonly achieved: Achieved;
  /** One delta per changed item, to be passed unchanged to a single COMMIT. Items already in the row need no delta. */
  readonly deltas: readonly Uint8Array[];
  /** Set if the request has `onlyIfNew` and the row has none of the items. */
  readonly areNew?: true;
}

/** COMMIT for 1 to ITEMS_AT_ONCE_MAX deltas, which each replica applies and logs as one unit. */
export interface CommitAllRequest extends RowKey {
  readonly level?: ConsistencyLevel;
  readonly deltas: readonly Uint8Array[];
}

export interface CommitAllReply {
  readonly achieved: Achieved;
}

export interface ListRequest extends RowRequest {
  /** 1 to 500 items. */
  readonly limit: number;
  /** Start after this item: the last item of the previous page, or that page's `lookedTo`. */
  readonly after?: { readonly position: string; readonly item: string };
  /**
   * Return only items that match all of these attributes exactly (at most 4). Rejected for tables without attributes. A page
   * examines at most 2,000 items, so it can be short or empty before the end of the list.
   */
  readonly where?: Readonly<Record<string, string>>;
  /**
   * Return the last items of the list in reverse order. Cannot be combined with `after` or `where`. A custom store may
   * return the first page instead, so check `fromEnd` in the reply.
   */
  readonly fromEnd?: true;
  /** With `fromEnd`, return only items that precede this place. */
  readonly before?: { readonly position: string; readonly item: string };
  /**
   * The caller is going to read all remaining pages. A ListStore for which that is cheaper may ignore `limit` and return all the
   * remaining items.
   */
  readonly whole?: true;
  /** A place that the caller will compare with the items' positions. It does not affect which items are returned. */
  readonly anchor?: { readonly position: string; readonly item: string };
  /** Guarantees that a ListStore's reply has `total`, even if that takes further reads. */
  readonly withTotal?: true;
  /** @internal Asks for `hidden` on the first and the last page of a map. */
  readonly withHidden?: true;
  /** Also read every linked region, as EACH_QUORUM does. At level ALL, all replicas of every region must respond. */
  readonly everyRegion?: true;
  /** @internal Dates each item by its last write, even if the value of an earlier, concurrent write is shown (F38). */
  readonly forLimits?: true;
  /** @internal The `seen` of an earlier page of the same read. Asks for `changed`. */
  readonly since?: Uint8Array;
}

export interface ListReply extends RowReply {
  readonly items: readonly Item[];
  /** Whether more items follow this page. With `where`, whether any items remain to be examined. */
  readonly more: boolean;
  /** The last item examined, set when a `where` request has `more`. The next page starts after it. */
  readonly lookedTo?: { readonly position: string; readonly item: string };
  /** Set if the items were read from the end. `more` then means that other items precede them. */
  readonly fromEnd?: true;
  /**
   * Set during a migration if the request's `before` or `anchor` came from the other engine. It is the place of the same item in
   * the engine that replied, or null if the item is gone or may have moved, in which case `before` was ignored.
   */
  readonly translated?: { readonly position: string; readonly item: string } | null;
  /** The number of items in the whole row, regardless of `after` and `where`. A store may omit it without `withTotal`. */
  readonly total?: number;
  /** @internal Confirms that the node applied `forLimits`. Only clients of 0.4.0 check it. */
  readonly knowsLimits?: true;
  /** @internal The absent items that have an update waiting for a pending write. Absent if there are none. */
  readonly hidden?: readonly string[];
  /**
   * @internal The items of the page that have a version which `since` lacks. The last page names those of the whole row. Absent if
   * the engine cannot tell.
   */
  readonly changed?: readonly string[];
}

/** Maximum number of adds and removals in one batch. */
export const BATCH_ITEMS_MAX = 500;

/** The default of the setting `rebuild-rate`: how fast a store node fetches the rows that it lacks, before compression. */
export const REBUILD_BYTES_PER_SECOND_MAX = 60_000_000;

/** Maximum number of items in one GetRequest or AddAllRequest. */
export const ITEMS_AT_ONCE_MAX = 200;

/** GET reads items of a row by name. It costs one row read, regardless of the number of items. */
export interface GetRequest extends RowRequest {
  /** 1 to ITEMS_AT_ONCE_MAX distinct items. */
  readonly items: readonly string[];
  /**
   * Set if `seen` is the state from which a retried write was prepared. `tokenAhead` is then true only if every region has
   * responded and none has that state (G5).
   */
  readonly isBasis?: boolean;
  /** @internal Like `ListRequest.forLimits`. The reply also has `total` or `estimatedTotal`. */
  readonly forLimits?: true;
}

export interface GetReply extends RowReply {
  /** In request order, with null for each missing item. All items come from the same state of the row. */
  readonly items: readonly (Item | null)[];
  /** @internal The number of items in the whole row. */
  readonly total?: number;
  /** @internal Replaces `total` if the engine would have to count the items. */
  readonly estimatedTotal?: number;
  /** @internal Confirms that the node applied `forLimits`. Only clients of 0.4.0 check it. */
  readonly knowsLimits?: true;
}

/**
 * WATCH streams a row's changes from one replica until the subscriber unsubscribes. If the replica cannot determine the changes
 * since `seen`, it sends the whole row. It sends an event, possibly empty, at least every WATCH_BEAT_MS, so silence means that
 * the replica is unavailable.
 */
export interface WatchRequest extends RowKey {
  /** `seen` from the last event received, from any replica. If omitted, the stream starts with the whole row. */
  readonly seen?: Uint8Array;
  /** What the subscriber's session has seen of the row. The first event includes all of it if a quorum has it. */
  readonly atLeast?: Uint8Array;
}

export const WATCH_BEAT_MS = 500;

/** How long a coordinator waits for a row from the region of a session token, in ms, before it responds with `tokenAhead`. */
export const FETCH_TIMEOUT_MS = 500;

export type WatchEvent =
  /** The whole row, split into one or more parts. Apply the parts together after the last one, where `more` is false. */
  | { readonly kind: 'full'; readonly items: readonly Item[]; readonly more: boolean; readonly seen: Uint8Array }
  /** The changes since the last event, at most one per item. */
  | { readonly kind: 'changes'; readonly changes: readonly ItemChange[]; readonly seen: Uint8Array };

/** `added`: the item has this value, replacing any older one. `moved`: only its position changed. `removed`: it was deleted. */
export type ItemChange =
  | { readonly kind: 'added' | 'moved'; readonly item: string; readonly now: Item }
  | { readonly kind: 'removed'; readonly item: string };

/** COUNT returns how many rows of a table contain an item, according to one node. */
export interface CountRequest {
  readonly table: string;
  readonly item: string;
}

export interface CountReply {
  /** Identifies how the ring is divided into sets. Sum only counts with the same value. Empty until the node has counted. */
  readonly ring: string;
  /** The replica sets that include this node and for which it has an exact count. */
  readonly sets: readonly SetCount[];
}

export interface SetCount {
  /** Sorted by name. No two sets in a division have the same nodes. */
  readonly nodes: readonly NodeId[];
  /** Number of slots, out of the ring's 4,096. */
  readonly slots: number;
  readonly count: number;
}

/** SCAN lists the rows of a table that one node holds in a range of the ring. */
export interface ScanRequest {
  readonly table: string;
  /** Start of the range within the ring's 4,096 slots. `toSlot` is exclusive. */
  readonly fromSlot: number;
  readonly toSlot: number;
  /** @internal The epoch of the caller's ring. A node in the same epoch needs to have synced only the slots that it holds. */
  readonly epoch?: number;
  /** `lookedTo` from the previous page. */
  readonly after?: RowKey;
  /** Number of rows to examine across all tables, 1 to 1,000. A busy node may examine fewer. */
  readonly limit: number;
  /** @internal See `TableScanRequest`. */
  readonly takesTurns?: true;
  /** @internal Empty rows, and those of other tables, then count much less toward `limit`. */
  readonly skipsEmpty?: true;
}

/** What a node says about a listing of its rows. 0.4.0 says nothing, so none of its rows counts as empty. */
export interface Voted {
  /** @internal Set if the node had a vote for all its slots in the range, in this epoch and outside a membership change. */
  readonly votedInEpoch?: number;
}

export interface ScanReply extends Voted {
  /** In token order. The digest changes whenever the row changes. */
  readonly rows: readonly { readonly row: string; readonly digest: Uint8Array; readonly isEmpty?: true }[];
  /** The last row examined, in any table. Null at the end of the range. */
  readonly lookedTo: RowKey | null;
}

export interface RingReply {
  readonly clusterId: string;
  /** Increases with every membership change. The reply with the highest epoch is current. */
  readonly epoch: number;
  readonly replicationFactor: number;
  readonly members: readonly RingMember[];
  /** Set if the cluster is linked to another region. */
  readonly isLinked?: true;
  /** @internal The node's wall clock, in ms since 1970. */
  readonly wallMs: number;
}

export interface RingMember {
  readonly node: NodeId;
  readonly zone: ZoneId;
  readonly region: string;
  readonly host: string;
  readonly port: number;
  /** The node's share of the data relative to other members. A member with weight 0 holds no rows. */
  readonly weight: number;
  /** The node that this node replaced, if any. A replacement takes over that node's ring position and exactly its rows. */
  readonly place?: NodeId;
  /** The first node of this node's host, if this node is one of the host's further workers. */
  readonly workerOf?: NodeId;
}

/** Message names on the wire, used as Nest message patterns. */
export const PATTERNS = {
  prepare: 'store.prepare',
  commit: 'store.commit',
  prepareAll: 'store.prepare-all',
  prepareBatch: 'store.prepare-batch',
  commitAll: 'store.commit-all',
  list: 'store.list',
  get: 'store.get',
  ring: 'store.ring',
  count: 'store.count',
  scan: 'store.scan',
  activateOverflow: 'store.activate-overflow',
  declareIndex: 'store.declare-index',
  owners: 'store.owners',
  journal: 'store.journal',
  watch: 'store.watch',
  wait: 'store.wait',
  peer: 'store.peer',
  region: 'store.region',
  backup: 'store.backup',
  restore: 'store.restore',
} as const;

/**
 * The role of a process that takes backups over the network. It may only read the files of store nodes and fetch the ring. All
 * its other requests are rejected, so it cannot modify a list.
 */
export const BACKUP_ROLE = 'backup';

/** How many of its backups a cluster remembers. It recognizes the others by the ids of its data directories. */
export const HISTORIES_MAX = 100;

/** What a cluster remembers of one backup (history-record.ts in libs/store). */
export interface HistoryRecord {
  /** Random. Each restore point that is written under this record has the id. */
  readonly id: string;
  readonly location: string;
  /** The number of the latest restore point that is known to be stored. */
  readonly number: number;
  /** The ids of the latest marks. Each is recorded before its restore point is stored, so an interrupted run loses nothing. */
  readonly marks: readonly string[];
  /** Set if the history was written by the cluster of which this one is a copy. */
  readonly isInherited?: true;
}

/** The role of a store node of another region. Its name is its own cluster id, and it may send only region messages. */
export const REGION_ROLE = 'region';
