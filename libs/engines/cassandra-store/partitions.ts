/**
 * The operations that the store needs from Cassandra, independent of CQL. cql-partitions.ts implements them with CQL, and
 * testing/memory-partitions.ts in memory.
 *
 * A list is a partition with one Cassandra row per item, plus a head row. Each column has a stamp (its write timestamp in
 * microseconds), and the value with the higher stamp wins. Every mutation also updates the head, so the head has the highest
 * stamp ever used for the list. The next write uses a higher stamp, regardless of its own clock. Clocks therefore order only
 * concurrent writes.
 *
 * Items are not clustered by position. A move would then be a delete and an insert, and an interrupted move could duplicate the
 * item.
 */
import type { CountRequest, FieldChange, Item, NodeId, RowKey, ZoneId } from '@app/contracts';
import type { Observable } from 'rxjs';

/** The Cassandra consistency levels that the store uses. */
export type CqlLevel = 'LOCAL_ONE' | 'TWO' | 'LOCAL_QUORUM' | 'EACH_QUORUM' | 'ALL';

export interface PartitionCall {
  readonly consistency: CqlLevel;
  /** How long the caller waits; greater than 0. */
  readonly timeoutMs: number;
}

export interface RowHead {
  /** The highest stamp used for the row, or 0 if the row has never been written. */
  readonly stamp: number;
  /** The approximate number of items. Concurrent writers can miscount. */
  readonly itemCount: number;
}

export interface Coordinated {
  /** The Cassandra node that coordinated the request, and its rack. */
  readonly coordinator?: { readonly node: NodeId; readonly zone: ZoneId };
  /** Whether the request was also sent to a second coordinator because the first was slow. */
  readonly isHedged?: boolean;
}

export interface StoredItem extends Item {
  /** The stamp of the item's value, or of its fallback. A tombstone with a lower stamp does not remove the item. */
  readonly stamp: number;
  readonly positionStamp?: number | undefined;
  /** Set if the item has entries in the column `fields`. It has their highest generation and stamp. */
  readonly updated?: { readonly columns: ItemColumns; readonly generation: number; readonly stamp: number };
}

/** The live columns of an item's Cassandra row (item-columns.ts). */
export interface ItemColumns {
  readonly value: Pick<StoredItem, 'value' | 'writtenAtMs' | 'stamp'> | null;
  readonly position: string | null;
  readonly positionStamp?: number | undefined;
  readonly fields: Readonly<Record<string, string>> | null;
}

export interface RowRead extends Coordinated {
  readonly head: RowHead;
  /** The requested items that exist, in any order. */
  readonly items: readonly StoredItem[];
  /** Whether the table is known to have the column `fields`. */
  readonly hasFields?: boolean;
}

export interface RowPlaces extends Coordinated {
  readonly head: RowHead;
  /** The positions of all items, in any order. */
  readonly places: readonly Place[];
}

export type Place = Pick<Item, 'item' | 'position'>;

/** Writes entries of the column `fields`. */
export interface Merge {
  readonly kind: 'merge';
  /** `keep` and `create` also write the item as its fallback, so that it exists without the columns of earlier generations. */
  readonly role: 'update' | 'keep' | 'create';
  /** The item after the change. */
  readonly item: Item;
  readonly fields: readonly FieldChange[];
  /** With `keep`: the earlier fields that were written, as opposed to the defaults of a creation. */
  readonly carried?: readonly FieldChange[];
  /** The write timestamp of the entries; at most the stamp of the mutation. */
  readonly generation: number;
}

export type Change =
  | Merge
  | { readonly kind: 'place'; readonly place: Place }
  /** The `stamp` of a change replaces that of the mutation. */
  | { readonly kind: 'put'; readonly item: Item; readonly stamp?: number }
  | { readonly kind: 'remove'; readonly item: string; readonly stamp?: number }
  /** Deletes only the position. */
  | { readonly kind: 'unplace'; readonly item: string; readonly stamp: number }
  /** Removes every item whose stamp is at most that of the mutation. */
  | { readonly kind: 'clear' };

/** A mutation is atomic and idempotent. */
export interface Mutation {
  /** The stamp of the changes, in microseconds since 1970; greater than 0. */
  readonly stamp: number;
  readonly head: {
    /**
     * Normally equal to the stamp of the changes. A retry or a clear uses a higher stamp here, so that readers notice it even if they
     * poll only the head.
     */
    readonly stamp: number;
    /** Null leaves the count unchanged. */
    readonly itemCount: number | null;
  };
  readonly changes: readonly Change[];
}

export interface TokenRange {
  readonly table: string;
  /** Tokens are evenly distributed from -2^63 to 2^63 - 1. */
  readonly after: bigint;
  readonly to: bigint;
  readonly limit: number;
  /** Whether to find out which rows are empty. */
  readonly findsEmpty?: true | undefined;
}

export interface TableRow {
  readonly row: string;
  readonly token: bigint;
  /** The stamp of the row's head. */
  readonly stamp: number;
  /** Set if the head counts no items, and a read has confirmed that there are none. */
  readonly isEmpty?: true;
}

export interface HolderRange extends CountRequest {
  /** The lowest token to read. */
  readonly from: bigint;
  readonly limit: number;
}

export type Holder = Pick<TableRow, 'row' | 'token'>;

export interface Holders {
  /** Ordered by token, and then by name. */
  readonly holders: readonly Holder[];
  readonly hasMore: boolean;
}

/**
 * Every method returns a cold Observable that ends with one value or one TriptychError. Unsubscribing discards the response, but
 * Cassandra still completes the request.
 *
 * Errors: STORE_QUORUM_UNAVAILABLE if too few replicas were up and nothing was done (details: needed, alive); STORE_READ_TIMEOUT;
 * STORE_WRITE_TIMEOUT if a write may have been applied; STORE_FAILED.
 */
export interface Partitions {
  /** Reads the row's head and the named items. Pass no items to read only the head. */
  readItems(key: RowKey, items: readonly string[], call: PartitionCall): Observable<RowRead>;
  /** Reads up to `limit` items in name order. `isWhole` is true if the row has no further items. */
  readRow(key: RowKey, limit: number, call: PartitionCall): Observable<RowRead & { readonly isWhole: boolean }>;
  readPlaces(key: RowKey, call: PartitionCall): Observable<RowPlaces>;
  write(key: RowKey, mutation: Mutation, call: PartitionCall): Observable<Coordinated>;
  /** Reads up to `limit` rows of a table in token order, from `after` (exclusive) to `to` (inclusive). */
  readTable(range: TokenRange, call: PartitionCall): Observable<readonly TableRow[]>;
  /** Reads up to `limit` rows that may contain an item. Fails with INDEX_NOT_READY unless the table has a complete index. */
  readHolders(range: HolderRange, call: PartitionCall): Observable<Holders>;
  /** Counts the rows of a table that contain an item. */
  count(request: CountRequest, call: PartitionCall): Observable<number>;
}

/** The row reads that a cached list can also serve. */
export type RowReader = Pick<Partitions, 'readRow' | 'readPlaces' | 'readItems'>;
