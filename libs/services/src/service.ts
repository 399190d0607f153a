/**
 * Types that all services share. A service is an interface of methods `(request, context) => Observable<reply>`, where the
 * request and the reply are plain data. Each service therefore has three interchangeable implementations: stored (in the
 * replicated store), remote (in another process), and in memory.
 *
 * Every method is lazy and cold. Each subscription makes one call, which either emits one value and completes, or fails. A stream
 * may emit many values. Unsubscribing cancels a read, but a write may still take effect. No method runs past
 * `context.deadlineMs`.
 */
import type { Observable } from 'rxjs';
import { type CallContext, type ConsistencyLevel, ITEMS_AT_ONCE_MAX } from '@app/contracts';
import type { RowReply } from '@app/list-store';

/** A method of a service, which returns a cold Observable and must end by `context.deadlineMs`. Each subscription makes one call. */
export type ServiceCall<Request, Reply> = (request: Request, context: CallContext) => Observable<Reply>;

/** The required consistency. The service chooses defaults for omitted fields. */
export interface ConsistencyOptions {
  readonly level?: ConsistencyLevel;
  /** The level to use if `level` is unavailable. The reply reports whether it was used. */
  readonly fallback?: ConsistencyLevel;
  /** The `seen` of the session's last reply for this row. */
  readonly seen?: Uint8Array;
}

/** The achieved consistency and the session's new `seen`, which is empty if the service does not use the store. */
export type ReplyMetadata = RowReply;

/** The last item of a page. The next page starts after it. */
export interface PageEnd {
  readonly position: string;
  readonly item: string;
}

/** The size and the start of a page that a service's `page` method reads. */
export interface PageRequest extends ConsistencyOptions {
  /** 1 to 500. */
  readonly limit: number;
  /** The `next` of the previous page. Omit it for the first page. */
  readonly after?: PageEnd;
  /**
   * Requests the last items, in reverse order. It cannot be combined with `after` or a filter. A service that does not support it
   * returns the first page, as some store nodes do during a rolling upgrade. See `PageReply.hasEarlier`.
   */
  readonly fromEnd?: true;
  /**
   * Pages through the list in reverse order, so `after` is the previous page's `next` here too. It cannot be combined with a filter.
   * A service may ignore it, or fail to honor it during a rolling upgrade. See `PageReply.descending`.
   */
  readonly descending?: true;
  /** Requests `PageReply.total`. A service may ignore it. */
  readonly withTotal?: true;
  /**
   * The caller is going to read all remaining pages, and would like each item to have its `position`. The reply may have more than
   * `limit` items. A service may ignore it.
   */
  readonly whole?: true;
  /** With `whole`, a place that the caller will compare with the items' positions. See `PageReply.translated`. */
  readonly anchor?: PageEnd;
}

/** One page of a list, with the position at which the next page starts. */
export interface PageReply<T> extends ReplyMetadata {
  readonly items: readonly T[];
  /** Null at the end of the list. */
  readonly next: PageEnd | null;
  /** Whether earlier items exist. Present only if `fromEnd` was honored, in which case `next` is null. */
  readonly hasEarlier?: boolean;
  /** Present only if `descending` was honored. Otherwise, the caller must discard the reply. */
  readonly descending?: true;
  /** The number of items that match the request, across all pages. Absent if the service does not know it. */
  readonly total?: number;
  /** Replaces the request's `anchor` after a migration's cutover. Null if the anchor's item is gone or may have moved. */
  readonly translated?: PageEnd | null;
}

/** The items in the order requested, with null for each missing one. A lookup takes at most `LOOKUP_MAX` distinct ids. */
export interface LookupReply<T> extends ReplyMetadata {
  readonly found: readonly (T | null)[];
}

export const LOOKUP_MAX = ITEMS_AT_ONCE_MAX;
