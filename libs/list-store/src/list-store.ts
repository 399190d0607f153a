/**
 * What the services know of the store that keeps their lists. The replicated store (libs/store-client) implements it, and so does a
 * store in memory for tests. Any other engine may: testing/list-store-contract.ts is the suite that it has to pass.
 *
 * Every method is lazy and cold: nothing happens before someone subscribes, and each subscription is one operation. It ends with one
 * value and completion, or with one error; only `watch` goes on. Unsubscribing cancels a read. A write is no longer waited for, but may
 * still take effect.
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
  NodeId,
  Operation,
  RowKey,
  RowRequest,
  TriptychError,
  WatchRequest,
  ZoneId,
} from '@app/contracts';

/** A request about a row. Levels that an engine does not offer are refused with LEVEL_NOT_ALLOWED. */
export interface ListStoreRequest extends RowRequest {
  /** Used when `level` cannot be had: too few replicas in reach, or none in time. A write that falls back is still one operation. */
  readonly fallback?: ConsistencyLevel;
}

export interface WriteRequest extends ListStoreRequest {
  readonly item: string;
  readonly operation: Operation;
  /**
   * An earlier write of the same session to the same item, of unknown outcome. If it was the same operation, this request continues
   * it: together they have one effect. A different add or remove overrides it, even if the earlier one arrives later. A move overrides
   * only its position.
   */
  readonly pending?: PendingWrite;
  /**
   * The date of an item that an add creates, ms since 1970: for copies of what was written elsewhere. Default, and
   * instead of one more than a minute ahead: now.
   */
  readonly writtenAtMs?: number;
}

/** All that is needed to send a write again, through any gateway, at any time. */
export interface PendingWrite extends RowKey {
  readonly item: string;
  readonly operation: Operation;
  /** How the engine recognizes the operation when it is sent again. Opaque. */
  readonly delta: Uint8Array;
  /** The item as the write leaves it; null for a remove. */
  readonly result: Item | null;
  /**
   * What the write relies on: the state of the row in which it was prepared. If the store has lost that, after a restore from a backup,
   * the write begins anew when it is sent again. Absent if it relies on nothing. Opaque.
   */
  readonly basis?: Uint8Array;
}

export interface RowReply {
  readonly achieved: Achieved;
  /** What the caller's session has now seen of the row, for its next request. Opaque: see SessionMemory. */
  readonly seen: Uint8Array;
}

/** What an answer rests on. What an engine cannot know is absent, never guessed. */
export interface Achieved {
  /** The level whose promise the answer keeps. */
  readonly level: ConsistencyLevel;
  /** The level asked for could not be had, so `level` is the fallback. */
  readonly fallback: boolean;
  readonly node?: NodeId;
  readonly zone?: ZoneId;
  /** Replicas that answered in time to count, and their zones, each once. */
  readonly replicas?: readonly NodeId[];
  readonly zones?: readonly ZoneId[];
  readonly replicationFactor?: number;
  /** Different states of the row among those replicas: 1 when all agreed, 0 when none was compared. */
  readonly versions?: number;
  /** Replicas disagreed and were made equal before the answer. */
  readonly repaired?: boolean;
  /** A replica was late, so another one was asked as well. */
  readonly hedged?: boolean;
  /** No replica holds any more what the session has seen, so the answer may go back behind it. */
  readonly tokenAhead?: boolean;
  /** A node that is no replica of the row stood in for one, so the level's promise is not kept. */
  readonly sloppy?: boolean;
}

export interface WriteReply extends RowReply {
  /** The item as it now is; null after a remove. */
  readonly item: Item | null;
}

export interface AddAllReply {
  readonly achieved: Achieved;
}

export interface ListReply extends RowReply, Omit<StoredPage, keyof RowReply> {}

export interface GetReply extends RowReply, Omit<StoredItems, keyof RowReply> {}

/** The error of a failed `write`. `pending` is there exactly when the write may have taken effect, or may still do so. */
export interface WriteFailure extends TriptychError {
  readonly pending?: PendingWrite;
  /**
   * Comes with `pending`: what the session has seen, including that the outcome of this write is unknown, so that its next write to the
   * item overrides it. Absent when an earlier write was continued outside of a session.
   */
  readonly seen?: Uint8Array | undefined;
}

/** A watcher that sends back `seen` of its last event continues from there, through any gateway. */
export type RowEvent =
  /** The whole row: at the beginning, and when the changes since `seen` are no longer known. */
  | { readonly kind: 'full'; readonly items: readonly Item[]; readonly seen: Uint8Array }
  /** What changed since the last event, each item at most once. Only the first event may be without changes: it says that the watch is on. */
  | { readonly kind: 'changes'; readonly changes: readonly ItemChange[]; readonly seen: Uint8Array };

/** Eventual: each part of the table as one replica has it at this moment. */
export interface ItemCount {
  readonly count: number;
  /** The share of the table that was counted, 0 to 1. */
  readonly coverage: number;
  /** Parts that were not counted, where the engine can name them: the nodes that hold each, and its size as a number of slots. */
  readonly missing: readonly { readonly nodes: readonly NodeId[]; readonly slots: number }[];
}

export interface ListStore {
  /**
   * Adds, moves or removes one item. Errors: ITEM_NOT_FOUND (move of an absent item), NEIGHBOUR_NOT_FOUND, LIST_FULL, POSITION_EXHAUSTED,
   * STORE_VALUE_TOO_LARGE, STORE_QUORUM_UNAVAILABLE (details needed, alive). With an unknown outcome: STORE_WRITE_UNCERTAIN or
   * DEADLINE_EXCEEDED, as a WriteFailure with `pending`.
   */
  write(request: WriteRequest, context: CallContext): Observable<WriteReply>;
  /**
   * Adds many items to a row, for an import, at the cost of a few writes. Outside of a session.
   * Errors as for `write`, but without `pending`: after an unknown outcome some of the items may be in the row, or still arrive. Asking
   * again is another operation, so an item that was removed in between may come back.
   */
  addAll(request: AddAllRequest, context: CallContext): Observable<AddAllReply>;
  /** A page of a row, in order of (position, item). Errors: STORE_QUORUM_UNAVAILABLE, STORE_READ_TIMEOUT. */
  list(request: ListRequest & ListStoreRequest, context: CallContext): Observable<ListReply>;
  /**
   * Some items of a row, all from one state of it. Errors as for `list`, and REQUEST_INVALID for no items, more than
   * ITEMS_AT_ONCE_MAX, or one named twice.
   */
  get(request: GetRequest & ListStoreRequest, context: CallContext): Observable<GetReply>;
  /**
   * Counts the rows of a table that have an item. Errors: STORE_QUORUM_UNAVAILABLE when nobody answers, REQUEST_INVALID for a table
   * whose items are not counted.
   */
  count(request: CountRequest, context: CallContext): Observable<ItemCount>;
  /**
   * The changes of a row from the moment of `seen` on, each once, whichever replicas come and go. What it shows is on the disk of one
   * replica, and perhaps not yet on a quorum. Goes on until it is unsubscribed or the deadline passes (STORE_READ_TIMEOUT): `deadlineMs:
   * Infinity` for as long as someone listens. Ends with STORE_QUORUM_UNAVAILABLE when no replica has answered for some seconds; another
   * gateway may reach one. Other errors: REQUEST_INVALID, WATCH_LIMIT.
   */
  watch(request: WatchRequest, context: CallContext): Observable<RowEvent>;
}
