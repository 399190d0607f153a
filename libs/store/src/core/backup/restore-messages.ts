/**
 * The requests that `triptych restore` sends to the nodes of a running cluster, under the pattern `store.restore`.
 *
 *     inspect  reports whether the node can take rows and which tables have rows, and starts to activate the given tables
 *     merge    merges rows with their causal contexts, and responds once all of them are durable
 *
 * Every request is safe to retry.
 */
import type { RingReply, RowKey } from '@app/contracts';

/** Maximum number of parts in one `merge`. */
export const PARTS_MAX_COUNT = 500;

/** A whole row, or one part of a large row. The parts of a row must be merged in order. */
export type RowPart = DifferencePart | RecordPart;

export interface DifferencePart extends RowKey {
  /** Encoded by row-difference.ts. */
  readonly difference: Uint8Array;
  /** The highest clock reading of the versions in this part. */
  readonly hlc: number;
}

/** A single-record row. A node that lacks the row writes it unchanged. Sent only to nodes that report `takesRecords`. */
export interface RecordPart extends RowKey {
  /** The header record (row-header.ts), with the hash of the receiving cluster. */
  readonly record: Uint8Array;
  readonly hlc: number;
}

export type RestoreRequest =
  /** `activate` names tables, and may name ROW_FEATURES, which older releases reject as unknown tables. */
  | { readonly kind: 'inspect'; readonly activate: readonly string[] }
  /** Fails with STORE_EPOCH_OLD unless `epochMark` is the one that `inspect` currently reports. */
  | { readonly kind: 'merge'; readonly epochMark: number; readonly parts: readonly RowPart[] };

export interface NodeRestoreState {
  /** Why the node cannot take rows yet, or null if it can. */
  readonly notReadyReason: string | null;
  /** Identifies the membership (KnownEpoch.mark). */
  readonly epochMark: number;
  readonly ring: RingReply;
  /** A row counts even if all its items have been removed. */
  readonly tablesWithRows: readonly string[];
  /** Whether the node is coordinating no client request. */
  readonly isIdle: boolean;
  /** Absent in releases that accept only a DifferencePart. */
  readonly takesRecords?: true;
  /** Absent in releases that have no indexes of owners. */
  readonly takesIndexes?: true;
  /** The id from which the node derives the hash in a RecordPart. Absent in releases that always use the cluster id. */
  readonly storeId?: string;
}
