/** The definition of a table. All nodes that have the table must agree on it; the handshake compares a hash (schema-hash.ts). */
import type { ConsistencyLevel } from '@app/contracts';
import type { SiblingRule } from './causal-map.js';

export interface TableSchema {
  /** 1 to 32 characters of a-z and -. */
  readonly name: string;
  /**
   * How repeated adds of an item are resolved. With `earliest`, the item keeps the value, timestamp and position of its first
   * add, even if two zones add it concurrently. With `latest`, each add replaces the value and the item keeps its position. Such
   * an add first reads the item at the request's level and takes a later timestamp, so the last add wins regardless of clock skew
   * (F20).
   */
  readonly siblings: SiblingRule;
  /** Enforced when a write is prepared. Replication never rejects a delta for exceeding it. */
  readonly maxItemsPerRow: number;
  /** Whether values use the format of attributes.ts, which allows lists to be filtered. */
  readonly attributes?: boolean;
  /** Whether nodes count the rows that contain each item (item-counts.ts). */
  readonly counted?: boolean;
  /** A write is stored once synced (`commit`, the default), or once the OS has it (`periodic`, synced within 10 s). */
  readonly durability?: 'commit' | 'periodic';
  /** The level for requests that do not specify one. Defaults to QUORUM. */
  readonly level?: Exclude<ConsistencyLevel, 'ANY'>;
  /** Lets other nodes stand in for replicas, voiding the level's guarantees. Ignored at SESSION, ALL and LINEARIZABLE. */
  readonly sloppy?: boolean;
  /**
   * Set this when adding a table to a running cluster. Requests for the table are then rejected until every member has it
   * (features.ts). Without the flag, each node that has the table uses it immediately. Never remove the flag: release db38a0a
   * compares one hash over all unflagged tables, and would reject this process.
   */
  readonly addedLater?: boolean;
}

/** Leaves room in a record for over 100 concurrent versions. Replicas that rejected different ones would never converge. */
export const VALUE_MAX_BYTES = 8 * 1024;
