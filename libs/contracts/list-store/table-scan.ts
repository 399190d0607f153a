/** Enumerates the rows of a table, for copying and comparison. An engine may implement this in addition to ListStore. */
import type { Observable } from 'rxjs';
import type { CallContext } from '@app/contracts';
import type { ChangeFeed } from './change-feed.js';

export interface TableScanRequest {
  readonly table: string;
  /** Which of `parts` roughly equal parts of the table to scan: 0 <= part < parts <= 4,096. */
  readonly part: number;
  readonly parts: number;
  /** `next` from the previous page of the same part. */
  readonly after?: string;
  /** For a scan that nobody waits for. Busy replicas then read their rows one zone at a time, so a page can take 5 seconds. */
  readonly takesTurns?: true;
  /**
   * @internal Set by a follower, which scans again and again for the rows whose names end with this text. The store can omit other
   * rows. On Cassandra, only such scans notice a write that arrives long after a later one.
   */
  readonly followedSuffix?: string;
  /**
   * Moves the rows that have no items on a read quorum to `skipped`. A store keeps a row in `rows` if it is not sure. Never use this
   * to copy or erase data, because an empty row records removals, and its other replicas may still have items.
   */
  readonly skipsEmpty?: true;
}

export interface TableScanReply {
  /** Every row with an acknowledged write appears once, here or in `skipped`, even if it is now empty. */
  readonly rows: readonly ScannedRow[];
  /** See `skipsEmpty`. */
  readonly skipped?: readonly ScannedRow[];
  /** Null at the end of the part. Earlier pages can be empty. */
  readonly next: string | null;
}

export interface ScannedRow {
  readonly row: string;
  /** Changes whenever the row's items change, and sometimes when they do not. */
  readonly version: string;
}

export interface TableScan {
  /** @internal Absent if only a scan can find the rows that have changed. */
  readonly changes?: ChangeFeed;
  /** Emits one page per subscription. Fails with STORE_QUORUM_UNAVAILABLE if too few nodes respond to find every row. */
  scan(request: TableScanRequest, context: CallContext): Observable<TableScanReply>;
}
