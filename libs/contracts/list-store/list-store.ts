/**
 * The storage interface that services use. The built-in engine (libs/store/store-client) and an in-memory store for tests implement it.
 * Any other engine must pass the suite in testing/list-store-contract.ts.
 *
 * Every method returns a cold Observable, and each subscription is one operation. Except for `watch`, it emits one value and
 * completes, or fails. Unsubscribing cancels a read. Unsubscribing from a write only stops waiting: it may still take effect.
 */
import type { Observable } from 'rxjs';
import type {
  AddAllRequest,
  CallContext,
  ConsistencyLevel,
  CountRequest,
  GetReply as StoredItems,
  GetRequest,
  Item,
  ItemChange,
  ListReply as StoredPage,
  ListRequest,
  NewItem,
  NodeId,
  Operation,
  RowKey,
  RowRequest,
  TriptychError,
  WatchRequest,
  ZoneId,
} from '@app/contracts';
import type { OwnerIndex } from './owner-index.js';

/** A request for one row. A level that the engine does not support fails with LEVEL_NOT_ALLOWED. */
export interface ListStoreRequest extends RowRequest {
  /** The level to use if too few replicas are reachable, or respond in time, for `level`. A write is still one operation. */
  readonly fallback?: ConsistencyLevel;
}

/** An add, move, update or remove of one item in a row, for `ListStore.write`. */
export interface WriteRequest extends ListStoreRequest {
  readonly item: string;
  readonly operation: Operation;
  /**
   * An earlier write by this session to the same item, with an unknown outcome. If the operation is the same, this request
   * retries it, and the two take effect only once. A different add or remove overrides the earlier write, even if that write
   * arrives later. A move overrides only its position, and an update only the fields that it names.
   */
  readonly pending?: PendingWrite;
  /**
   * Makes the write fail with PRECONDITION_FAILED, and without effect, unless this function accepts the current item. It may be
   * called several times, also with null although the item exists, so it must have no side effects. Within a region, the conditional
   * writes of an item take effect one after another, at QUORUM or above.
   * A retry with `pending` does not check again. If the write has not taken effect, the retry may fail with RETRY_TOKEN_INVALID.
   */
  readonly condition?: ((current: Item | null) => boolean) | undefined;
  /** @internal Dates the item that `condition` receives as `ListRequest.forLimits` does. */
  readonly forLimits?: true;
  /**
   * Timestamp for a newly added item, as Unix time in ms, for data copied from elsewhere. The current time is used if this is
   * omitted or more than a minute in the future.
   */
  readonly writtenAtMs?: number;
  /**
   * Limits a remove to the versions of the item that are dated before this time, in ms since 1970. Such a remove needs no
   * `pending`, because repeating it is harmless. During a migration, send it to each of the two stores directly.
   */
  readonly writtenBeforeMs?: number;
  /**
   * @internal Makes an add or an update a refresh, for a list with limits (F37). A refresh always writes, and keeps its whole item
   * through a concurrent eviction. It dates the item at this time, in ms since 1970, unless the item has a later date. In a set,
   * an existing item keeps its value. An update of an existing item can have KEEP_DATE instead.
   */
  readonly refreshAtMs?: number;
  /**
   * @internal How long the change has waited in a device's queue, in ms. A list with limits dates the item back by this age, but by
   * at most half its expiry. Engines ignore it.
   */
  readonly ageMs?: number | undefined;
  /**
   * @internal Exempts an add from the item limit, because it copies an item from another store or a backup, where concurrent adds
   * may have passed that limit. A store node ignores it from an application with a credential, and 0.4.0 always does.
   */
  readonly isCopy?: true | undefined;
}

/** Everything needed to retry a write, through any gateway and at any time. */
export interface PendingWrite extends RowKey {
  readonly item: string;
  readonly operation: Operation;
  /** Opaque data by which the engine recognizes a retry of the operation. */
  readonly delta: Uint8Array;
  /** The item after the write, or null for a remove. */
  readonly result: Item | null;
  /**
   * Opaque row state in which the write was prepared, if the write depends on one. If the store has lost that state in a restore
   * from a backup, a retry starts the write from scratch.
   */
  readonly basis?: Uint8Array;
  /** @internal Identifies the request from which a list's hook has made the operation. Engines ignore it. */
  readonly origin?: string;
}

/** The fields that reads and writes of a row return: the achieved consistency, and the session's new state. */
export interface RowReply {
  readonly achieved: Achieved;
  /** Opaque record of what the session has seen of the row, to send with its next request. See SessionMemory. */
  readonly seen: Uint8Array;
}

/** The consistency that a reply achieved. An engine omits the fields that it cannot know; it never guesses. */
export interface Achieved {
  /** The level whose guarantee the reply satisfies. */
  readonly level: ConsistencyLevel;
  /** Whether `level` is the fallback, because the requested level could not be achieved. */
  readonly fallback: boolean;
  readonly node?: NodeId;
  readonly zone?: ZoneId;
  /** The replicas that responded in time. `zones` lists their distinct zones. */
  readonly replicas?: readonly NodeId[];
  readonly zones?: readonly ZoneId[];
  readonly replicationFactor?: number;
  /** Number of distinct row states among those replicas: 1 if all agreed, 0 if none were compared. */
  readonly versions?: number;
  /** The replicas disagreed and were repaired before the reply. */
  readonly repaired?: boolean;
  /** A replica was slow, so the request was also sent to another one. */
  readonly hedged?: boolean;
  /** No replica still holds what the session has seen, so the reply may be older than earlier replies. */
  readonly tokenAhead?: boolean;
  /** A node that is not a replica of the row stood in for one, so the level's guarantee does not hold. */
  readonly sloppy?: boolean;
  /** How the cache of lists served a read, if it was used. See `ReadResult` in libs/cache. */
  readonly cache?: 'hit' | 'fallback' | 'stale' | 'collapsed' | 'miss' | 'rejected' | 'unavailable';
}

export interface WriteReply extends RowReply {
  /** The item after the write, or null for a remove. */
  readonly item: Item | null;
  /** @internal Set if the write's age put the item beyond its list's limits at once. */
  readonly isDiscarded?: true;
}

/** Names the row that `ListStore.clear` empties, and an earlier attempt to resume. */
export interface ClearRequest extends ListStoreRequest {
  /** From the UncertainBatch of an earlier attempt of this request. The attempts together take effect only once. */
  readonly pending?: PendingBatch;
}

export interface LimitedClearRequest extends ClearRequest {
  /**
   * Limits the clear to the writes recorded in these `seen` values of the row. Values from another engine are ignored. Such a clear
   * needs no `pending`, because it never removes a later write. `removed` may be too low if the row has later writes.
   */
  readonly within?: readonly Uint8Array[];
}

/** Names 1 to BATCH_ITEMS_MAX distinct items, in `add` and `remove` together. */
export interface WriteAllRequest extends ClearRequest {
  /**
   * New items are appended in this order, and existing items stay in place. A retry must name the same items in the same order,
   * but its values may differ. An add that an earlier attempt prepared keeps the value from that attempt.
   */
  readonly add?: readonly NewItem[];
  /** Applied before the adds, so that a removal makes room in a full list. */
  readonly remove?: readonly string[];
  /** @internal See `WriteRequest.refreshAtMs`. An add with an earlier `writtenAtMs` is refreshed at that date instead. */
  readonly refreshAtMs?: number;
  /** @internal See `WriteRequest.ageMs`. */
  readonly ageMs?: number | undefined;
  /** @internal See `WriteRequest.isCopy`. */
  readonly isCopy?: true | undefined;
}

export type ItemResult =
  /**
   * `item` is the item now in the row, or for `removed`, the item that was removed. `present` means that the row already had the
   * item. In a table with `siblings: 'latest'`, its value is replaced nevertheless.
   */
  | {
      readonly result: 'added' | 'present' | 'removed';
      readonly item: Item;
      /** @internal See `WriteReply.isDiscarded`. */
      readonly isDiscarded?: true;
    }
  | { readonly result: 'absent' }
  /** This add had no effect: LIST_FULL, STORE_VALUE_TOO_LARGE or RETRY_TOKEN_INVALID. The other items are not affected. */
  | { readonly result: 'rejected'; readonly error: TriptychError };

/** The result of `ListStore.writeAll`, with a separate outcome for each item. */
export interface WriteAllReply extends RowReply {
  /** One result for each entry of `add`, and then one for each entry of `remove`. A retry reports the original results. */
  readonly results: readonly ItemResult[];
}

/** The result of `ListStore.clear`, with the number of items that it removed. */
export interface ClearReply extends RowReply {
  /** The number of items that the row had when the first attempt began. */
  readonly removed: number;
}

/** Everything needed to resume a batch or a clear, through any gateway and at any time, given the same request. */
export interface PendingBatch {
  /** Identifies the request: its row, and the names of its items. */
  readonly requestHash: Uint8Array;
  /** Opaque data from which the engine resumes the operations. */
  readonly state: Uint8Array;
  /** @internal Set if the retry's adds have no values. It then fails with RETRY_TOKEN_INVALID rather than prepare an add anew. */
  readonly lacksValues?: true;
}

export interface AddAllReply {
  readonly achieved: Achieved;
  /** Set if `onlyIfNew` prevented the write: the row has one of the items, or the node's release does not support the option. */
  readonly isSkipped?: true;
}

export interface ListReply extends RowReply, Omit<StoredPage, keyof RowReply> {}

export interface GetReply extends RowReply, Omit<StoredItems, keyof RowReply> {}

/** The error of a failed `write`. `pending` is set if and only if the write may have taken effect, or still may. */
export interface WriteFailure extends TriptychError {
  readonly pending?: PendingWrite;
  /**
   * Accompanies `pending`. Records the unknown outcome in the session, so that the session's next write to the item overrides
   * this one. Absent if an earlier write was retried outside a session.
   */
  readonly seen?: Uint8Array | undefined;
}

/** A watcher can resume through any gateway by sending `seen` from its last event. */
export type RowEvent =
  /** The whole row. Sent at the start, and when the changes since `seen` are no longer available. */
  | { readonly kind: 'full'; readonly items: readonly Item[]; readonly seen: Uint8Array }
  /** Changes since the last event, at most one per item. Only the first event, which confirms the watch, can be empty. */
  | { readonly kind: 'changes'; readonly changes: readonly ItemChange[]; readonly seen: Uint8Array };

/** An eventually consistent count: each part of the table is counted on a single replica. */
export interface ItemCount {
  readonly count: number;
  /** The fraction of the table that was counted, 0 to 1. */
  readonly coverage: number;
  /** The parts that were not counted, if the engine can identify them, each with its nodes and its size in slots. */
  readonly missing: readonly { readonly nodes: readonly NodeId[]; readonly slots: number }[];
}

/** `items` and `seen` come from one read at QUORUM or above. If it had several pages, `seen` is that of the first. */
export interface EvictRequest extends RowKey {
  readonly items: readonly Item[];
  readonly seen: Uint8Array;
}

export interface ClockProbe {
  readonly zone: string;
  readonly isUp: boolean;
  /** Asks the host for its wall clock, in ms since 1970. */
  readonly wallMs$: Observable<number>;
}

/** What lists with limits need from an engine, besides `refreshAtMs` and `forLimits`. The engine does not know the limits. */
export interface Retention {
  /** Returns a probe for each host, or none before the store is connected. */
  clocks(context: CallContext): readonly ClockProbe[];
  /**
   * Removes exactly the versions that the read showed, at QUORUM (F36). A later or concurrent write keeps its item, even if it is
   * pending in the session. Emits the session's new state. Fails like `writeAll`, and can be repeated at any time.
   */
  evict(request: EvictRequest, context: CallContext): Observable<{ readonly seen: Uint8Array }>;
}

export interface ListStore {
  /** @internal Absent if the engine does not support lists with limits. */
  readonly retention?: Retention | undefined;
  /** @internal Absent if the engine does not support indexed lists. */
  readonly ownerIndex?: OwnerIndex | undefined;
  /**
   * @internal Emits whenever the rows should be read again at QUORUM. The value tells whether their next change will be hinted too.
   * Until the first `true`, and after a `false`, the caller must poll, as it must if this method is absent. Never fails. Use it
   * through `readOnHints` in libs/circuit.
   */
  readonly hints?: ((rows: readonly RowKey[]) => Observable<boolean>) | undefined;
  /**
   * Adds, moves, updates or removes one item. Fails with ITEM_NOT_FOUND (a move or an update), NEIGHBOUR_NOT_FOUND, LIST_FULL,
   * POSITION_EXHAUSTED, STORE_VALUE_TOO_LARGE or STORE_QUORUM_UNAVAILABLE (details: `needed`, `alive`). If the outcome is
   * unknown, fails with STORE_WRITE_UNCERTAIN or DEADLINE_EXCEEDED, as a WriteFailure with `pending`.
   */
  write(request: WriteRequest, context: CallContext): Observable<WriteReply>;
  /**
   * Removes and adds up to BATCH_ITEMS_MAX items of one row, at the cost of a few writes. Each item has the guarantees of `write`,
   * but the batch is not atomic. Fails with REQUEST_INVALID, RETRY_TOKEN_INVALID, STORE_QUORUM_UNAVAILABLE or STORE_READ_TIMEOUT
   * if nothing was changed, and otherwise with an UncertainBatch. A retry with its `pending` resumes the same operations, so it
   * neither brings back an item that was removed in the meantime nor removes one that was added again.
   */
  writeAll(request: WriteAllRequest, context: CallContext): Observable<WriteAllReply>;
  /**
   * Removes every item that a quorum had when the call began. It is not atomic, and fails like `writeAll`. A retry with `pending`
   * never removes an item that was added after the first attempt had read the row.
   */
  clear(request: LimitedClearRequest, context: CallContext): Observable<ClearReply>;
  /**
   * Adds a batch of items to a row at the cost of a few writes, outside any session. Intended for imports. Fails like `write`,
   * but without `pending`: after an unknown outcome, some items may have been added or may still arrive. A retry is a new
   * operation, so it can bring back an item that was removed in the meantime. A dated item never replaces a later write, even a
   * concurrent one, except a concurrent update in a list without limits.
   */
  addAll(request: AddAllRequest, context: CallContext): Observable<AddAllReply>;
  /** Returns a page of a row, ordered by (position, item). Fails with STORE_QUORUM_UNAVAILABLE or STORE_READ_TIMEOUT. */
  list(request: ListRequest & ListStoreRequest, context: CallContext): Observable<ListReply>;
  /**
   * Returns the named items, all from the same state of the row. Fails like `list`, or with REQUEST_INVALID if `items` is empty,
   * contains a duplicate or has more than ITEMS_AT_ONCE_MAX entries.
   */
  get(request: GetRequest & ListStoreRequest, context: CallContext): Observable<GetReply>;
  /**
   * Counts the rows of a table that contain an item. Fails with STORE_QUORUM_UNAVAILABLE if no node responds, or with
   * REQUEST_INVALID if the table's items are not counted.
   */
  count(request: CountRequest, context: CallContext): Observable<ItemCount>;
  /**
   * Streams a row's changes since `seen`, each exactly once, even as replicas fail and recover. A change is durable on one
   * replica when it is emitted, but may not have reached a quorum.
   *
   * Runs until unsubscribed or until the deadline (STORE_READ_TIMEOUT); pass `deadlineMs: Infinity` for no deadline. Fails with
   * STORE_QUORUM_UNAVAILABLE if no replica responds for several seconds, although another gateway may still reach one. Can also
   * fail with REQUEST_INVALID or WATCH_LIMIT.
   */
  watch(request: WatchRequest, context: CallContext): Observable<RowEvent>;
}

type Method = Exclude<keyof ListStore, 'retention' | 'ownerIndex' | 'hints'>;

const METHODS: Readonly<Record<Method, null>> = {
  write: null,
  writeAll: null,
  clear: null,
  addAll: null,
  list: null,
  get: null,
  count: null,
  watch: null,
};
export const LIST_STORE_METHODS = Object.keys(METHODS) as readonly Method[];

/** Some operations of a store, and its `hints`. The published types omit that member, so a `Pick` that names it would not compile. */
export type HintingStore<Method extends keyof ListStore> = Pick<ListStore, Method | (keyof ListStore & 'hints')>;
