/** The options of a call. */
import type { AddFavorite } from './api-types.js';
import type { AbortSignalLike } from './platform.js';

/** See docs/use/consistency.md. */
export type ConsistencyLevel =
  | 'one'
  | 'two'
  | 'quorum'
  | 'all'
  | 'session'
  | 'linearizable'
  | 'local_one'
  | 'local_quorum'
  | 'each_quorum';

/** Options that every call accepts. */
export interface CallOptions {
  /** Aborts the call. An aborted write may still take effect. */
  readonly signal?: AbortSignalLike | undefined;
  /** Timeout of the whole call, including retries, in ms. Default: the client's `deadlineMs`. */
  readonly deadlineMs?: number;
  /** The consistency level, optionally with a fallback, as in `quorum, one`. Default: `quorum`. */
  readonly consistency?: ConsistencyLevel | `${ConsistencyLevel}, ${ConsistencyLevel}`;
  /** Marks a read as a prefetch, which a busy gateway serves last. */
  readonly prefetch?: boolean;
}

/** Selects one page of a list, by its size (1 to 500, default 50) and the previous page's cursor. */
export interface PageOptions extends CallOptions {
  /** Maximum number of items per page, 1 to 500. Default: 50. */
  readonly limit?: number;
  /** The `nextCursor` of the previous page. */
  readonly cursor?: string | null;
}

/** The options of a write of one item. */
export interface WriteOptions extends CallOptions {
  /**
   * Makes the write fail with PRECONDITION_FAILED unless the item is still this entry, or is absent if this is null. The write is
   * never queued offline.
   */
  readonly expected?: object | null | undefined;
}

/** The options of an add, including where the item goes in the list. */
export interface AddOptions extends WriteOptions {
  /** By default, a new film is added at the end, and a film that is already in the list keeps its position. */
  readonly position?: AddFavorite['position'];
}

/** Options that only the offline queue sets. */
export interface AskOptions extends CallOptions {
  /** Maximum number of attempts per gateway. Default: no limit. */
  readonly triesMax?: number;
  /** Called with each retry token as soon as it arrives. */
  readonly onToken?: ((retryToken: string) => void) | undefined;
  /** Lets a write run beside the other writes of its list. */
  readonly isUnordered?: boolean;
  /** Called with the `ETag` of the response. */
  readonly onTag?: (tag: string | undefined) => void;
}
