/** The waiting call, by which a process learns that shared state has changed. See docs/internals/architecture.md. */
import type { JournalRequest } from './follower-messages.js';
import type { RowKey } from './store-messages.js';

export const WAIT_ROWS_MAX = 1_024;
export const WAIT_JOURNALS_MAX = 256;
/** How long a node holds a call in which nothing changes, at most. */
export const WAIT_MAX_MS = 60_000;
/** The least time between two returns to one caller. */
export const WAIT_SPACING_MS = 200;

/** WAIT returns as soon as the node's state differs from the state in the request. 0.4.0 fails it with ROUTE_UNKNOWN. */
export interface WaitRequest {
  /** 0 to WAIT_MAX_MS. */
  readonly waitMs: number;
  /** The epoch and the digests are those of this node's last reply. */
  readonly epoch: number;
  readonly rows: readonly (RowKey & { readonly digest: string | null })[];
  /** The follower has handled every entry before these cursors. */
  readonly journals: readonly JournalRequest[];
}

export interface WaitReply {
  readonly epoch: number;
  /** One for each row. Null if the node is not a replica of the row, or if the caller may not wait for it. */
  readonly digests: readonly (string | null)[];
  /** One for each journal: whether every cursor is still at its end. */
  readonly areQuiet: readonly boolean[];
  /** How many calls return together with this one. The more there are, the more their callers spread their reads. */
  readonly woken: number;
}
