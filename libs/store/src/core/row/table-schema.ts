/** The definition of a table. All nodes that have the table must agree on it; the handshake compares a hash (schema-hash.ts). */
import type { ConsistencyLevel } from '@app/contracts';
import type { SiblingRule } from './causal-map.js';

export interface TableSchema {
  /** 1 to 32 characters of a-z and -. */
  readonly name: string;
  /**
   * How repeated adds of an item are resolved. With `earliest`, the item keeps the value, timestamp and position of its first
   * add, even if two zones add it concurrently. With `latest`, each add replaces the value and the item keeps its position. An
   * add to a `latest` table first reads the item at the request's level, and takes a timestamp later than the item's. The last
   * add therefore wins regardless of clock skew (F20).
   */
  readonly siblings: SiblingRule;
  /** Enforced when a write is prepared. Replication never rejects a delta for exceeding it. */
  readonly maxItemsPerRow: number;
  /** Whether values use the format of attributes.ts, which allows lists to be filtered. */
  readonly attributes?: boolean;
  /**
   * Whether items accept the operation `update`. Needs `siblings: 'latest'`. The first update activates a data format that older
   * releases cannot read, and is rejected with STORE_TABLE_UNKNOWN until every member has confirmed its support.
   */
  readonly updatable?: boolean;
  /** Whether nodes count the rows that contain each item (item-counts.ts). */
  readonly counted?: boolean;
  /**
   * When a write counts as stored. With `commit` (the default), it must be synced to disk. With `periodic`, it only has to reach
   * the OS, and is synced within 10 s.
   */
  readonly durability?: 'commit' | 'periodic';
  /** The level for requests that do not specify one. Defaults to QUORUM. */
  readonly level?: Exclude<ConsistencyLevel, 'ANY'>;
  /**
   * Lets other nodes accept writes on behalf of unreachable replicas. The consistency level's guarantees then no longer hold.
   * Ignored at SESSION, ALL, LINEARIZABLE and EACH_QUORUM.
   */
  readonly sloppy?: boolean;
  /**
   * Set this when adding a table to a running cluster. Requests for the table are then rejected until every member has it
   * (features.ts). Without the flag, each node that has the table uses it immediately. Never remove the flag, because it changes
   * the schema hash that peers compare.
   */
  readonly addedLater?: boolean;
  /**
   * With `addedLater`, postpones the activation until a client first requests a table with this flag. All such tables are then
   * activated together. A cluster that never uses them can still be rolled back.
   */
  readonly activatedByUse?: boolean;
  /**
   * The rows of which each region has its own version, such as its settings. They are never replicated to a linked region. A
   * table with such rows can also be read while a region is joining, because processes need them to start.
   */
  readonly regionalRows?: readonly string[];
}

/**
 * Small enough for one record to hold over 100 concurrent versions of an item. If a record overflowed, each replica could reject
 * different versions, and the replicas would never converge.
 */
export const VALUE_MAX_BYTES = 8 * 1024;
