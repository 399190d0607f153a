/** The methods of a declared list. `Value` is the output type of the list's schema, and `Input` is its input type. */
import type { ErrorCode, Placement } from '@app/contracts';
import type { PendingBatch, PendingWrite } from '@app/list-store';
import type { ConsistencyOptions, LookupReply, PageReply, PageRequest, ReplyMetadata, ServiceCall } from '../service.js';

/** An item of a declared list as its service returns it, with its value and the time of the write. */
export interface ListEntry<Value> {
  readonly item: string;
  /** Null if the list has no value schema, or if the stored value no longer fits the schema. */
  readonly value: Value | null;
  /** When the value was written or last updated: ISO 8601, UTC, with milliseconds. */
  readonly writtenAt: string;
  /** @internal Set in the reply to a write whose age put the item beyond the list's limits. */
  readonly isDiscarded?: true;
}

/** An entry with its position. Sort the list by `position` and then `item`, comparing both as ASCII. */
export interface PlacedEntry<Value> extends ListEntry<Value> {
  readonly position: string;
}

/** `added` replaces the entry if the subscriber already has it. `moved` changes only the position. */
export type ListChange<Value> =
  | { readonly kind: 'added' | 'moved'; readonly entry: PlacedEntry<Value> }
  | { readonly kind: 'removed'; readonly item: string };

/** Only the first event may have no changes: it confirms that the subscription works. */
export type ListEvent<Value> =
  | { readonly kind: 'list'; readonly entries: readonly PlacedEntry<Value>[]; readonly seen: Uint8Array }
  | { readonly kind: 'changes'; readonly changes: readonly ListChange<Value>[]; readonly seen: Uint8Array };

/** `pending` resumes or supersedes an earlier write whose outcome is unknown. See `WriteRequest.pending`. */
export interface ListWrite extends ConsistencyOptions {
  readonly user: string;
  readonly item: string;
  readonly pending?: PendingWrite;
  /**
   * Makes the write conditional. It fails with PRECONDITION_FAILED, and without effect, unless the item is still this entry, as a
   * read has returned it. Null expects no item, and `'present'` expects any. Within a region, the conditional writes of an item
   * take effect one after another, at QUORUM or above.
   */
  readonly expected?: ListEntry<unknown> | 'present' | null | undefined;
}

export interface ListClear extends ConsistencyOptions {
  readonly user: string;
  /**
   * The `pending` from the error of an earlier attempt of this request. The request takes effect only once, however often it is
   * retried.
   */
  readonly pending?: PendingBatch;
}

export interface ListWatch {
  readonly user: string;
  /** The `seen` of the last event received, from any gateway. If omitted, the stream starts with the whole list. */
  readonly seen?: Uint8Array;
  /** The session's `seen` for the list. The first event is at least as recent, provided that a quorum has that state. */
  readonly atLeast?: Uint8Array;
}

/** By default, a new item goes last, and an existing item stays in place. */
export interface PlacedWrite extends ListWrite {
  readonly position?: Placement;
}

export type EntryReply<Value> = ReplyMetadata & { readonly entry: ListEntry<Value> };

export type WholeList<Value> = ReplyMetadata & { readonly items: readonly ListEntry<Value>[] };

// An interface would need a public name, or a user's exported list class would not compile with `declaration`.
type Dated = {
  /**
   * The item's new `writtenAt`, in ISO 8601. An item with a later one stays as it is. Fails with REQUEST_CONFLICT if the owner has been
   * erased since. In a batch, give it for every item or for none. Default: now.
   */
  readonly date?: string | undefined;
};

/** `value` may be omitted only if the schema allows that. */
type WithValue<Input> = Dated & (undefined extends Input ? { readonly value?: Input } : { readonly value: Input });

export type ListResult<Value> = { readonly item: string } &
  /** `entry` is the entry in the list, or for `removed`, the entry that was removed. */
  (
    | { readonly result: 'added' | 'present' | 'removed'; readonly entry: ListEntry<Value> }
    | { readonly result: 'absent' }
    | { readonly result: 'rejected'; readonly error: { readonly code: ErrorCode; readonly detail: string } }
  );

/**
 * Calls fail with the errors of `ListStore`, with REQUEST_INVALID for a malformed id or a value that does not fit the schema, and
 * with STORE_VALUE_TOO_LARGE. A failed write may carry the fields of `WriteFailure`.
 */
export interface ListService<Value, Input = Value> {
  readonly page: ServiceCall<PageRequest & { readonly user: string }, PageReply<ListEntry<Value>>>;
  /**
   * Returns the whole list. A list of more than 500 items is read up to four times, until two consecutive reads agree. Every client
   * has this method. An implementation may omit it, because the client then reads the pages itself.
   */
  readonly all?: ServiceCall<ConsistencyOptions & { readonly user: string }, WholeList<Value>>;
  readonly lookup: ServiceCall<
    ConsistencyOptions & { readonly user: string; readonly items: readonly string[] },
    LookupReply<ListEntry<Value>>
  >;
  /** Succeeds if the item is not in the list. */
  readonly remove: ServiceCall<ListWrite, ReplyMetadata>;
  /**
   * Removes and then adds 1 to 500 distinct items, and replies with a result for each, adds first. An existing item keeps its value
   * in a set, and gets the new value in a map. See `ListStore.writeAll`.
   */
  readonly writeAll: ServiceCall<
    ListClear & { readonly add?: readonly ({ readonly item: string } & WithValue<Input>)[]; readonly remove?: readonly string[] },
    ReplyMetadata & { readonly results: readonly ListResult<Value>[] }
  >;
  /** Removes every item. See `ListStore.clear`. */
  readonly clear: ServiceCall<ListClear, ReplyMetadata & { readonly removed: number }>;
  /** Streams the changes to the list, made through any gateway, until unsubscribed. See `ListStore.watch`. */
  readonly watch: ServiceCall<ListWatch, ListEvent<Value>>;
}

/** An ordered set, like favorites. If an add and a removal are concurrent, the add wins. */
export interface SetService<Value, Input = Value> extends ListService<Value, Input> {
  /** By default, a new item goes last. An existing item keeps its value, and also its position unless one is given. */
  readonly add: ServiceCall<ListWrite & WithValue<Input> & { readonly position?: Placement }, EntryReply<Value>>;
  readonly move: ServiceCall<ListWrite & { readonly position: Placement }, EntryReply<Value>>;
}

/** An ordered map, in which a new item goes last by default. */
export interface MapService<Value, Input = Value> extends ListService<Value, Input> {
  /** Replaces any earlier value. If two values are set concurrently, the one with the later timestamp wins. */
  readonly set: ServiceCall<PlacedWrite & WithValue<Input>, EntryReply<Value>>;
  readonly move: ServiceCall<ListWrite & { readonly position: Placement }, EntryReply<Value>>;
}

/** A map that is declared with `updatable: true`. */
export interface UpdatableMapService<Value, Input = Value> extends MapService<Value, Input> {
  /**
   * Changes the named top-level fields, and keeps all others. Concurrent updates of different fields all survive. Null deletes an
   * optional field that cannot be null. Without `upsert`, fails with ITEM_NOT_FOUND if the item is not in the list.
   */
  readonly update: ServiceCall<
    ListWrite & {
      readonly fields: { readonly [Name in keyof Input]?: Input[Name] | (undefined extends Input[Name] ? null : never) };
      /**
       * Appends an absent item, with the schema's defaults for the other fields, or fails with LIST_FULL. Fails with REQUEST_INVALID
       * if `fields` omits a required field that has no default. Default: false.
       */
      readonly upsert?: boolean | undefined;
      /** As for `set`, or `'keep'` to leave the item's `writtenAt` alone, so that the update renews nothing. An upsert cannot keep it. */
      readonly date?: string | undefined;
    },
    EntryReply<Value>
  >;
}

/**
 * The further methods of a list that is declared with `indexed: true`. They fail with ACCESS_DENIED unless the context is that of a
 * service or an administrator, and with INDEX_NOT_READY until the index is complete.
 */
export interface IndexedService {
  /**
   * Returns the users or groups whose list has the item, in no particular order. `limit` is 1 to 500, and `after` is the `next` of the
   * previous page. A page can be short or empty, so continue until `next` is null. Within a region, the pages include once every owner
   * whose add was acknowledged before the first page and who still has the item, and none whose removal was acknowledged.
   */
  readonly owners: ServiceCall<
    { readonly item: string; readonly limit: number; readonly after?: string | undefined },
    { readonly owners: readonly string[]; readonly next: string | null }
  >;
  /** Estimates the number of owners from the index alone. It can lag, and can include items that are beyond the list's limits. */
  readonly estimateOwners: ServiceCall<{ readonly item: string }, { readonly count: number }>;
}
