/** The part of a service call that depends on the HTTP request being served: its consistency level, session and retry tokens. */
import type { Observable } from 'rxjs';
import type { CacheStatus } from '@app/cache';
import type { CallContext, RowKey } from '@app/contracts';
import type { BatchItems, PendingBatch, PendingWrite } from '@app/list-store';
import type { ConsistencyOptions, ReplyMetadata } from '../service.js';

export interface CallScope {
  /**
   * True if the route only forwards one call. That call skips the circuit, the request cache and batching, because without a
   * fallback they could only turn a slow success into an error.
   */
  readonly isDirect: boolean;
  /** @internal Whether the route sets its own deadline. Default: true. */
  readonly isPage?: boolean;
  /** @internal Holds the response until the access check of a stream has ended, so that a denial can still set the status. */
  beforeResponse?<T>(check$: Observable<T>): Observable<T>;
  /**
   * @internal Calls `write` with the earlier attempt of a batch or clear that the client is retrying, if any. If the outcome remains
   * unknown, the error has a `retryToken` detail.
   */
  resumeBatch?<T>(batch: RowKey & BatchItems, write: (pending: PendingBatch | undefined) => Observable<T>): Observable<T>;
  /** Returns the consistency options of a call on this row. */
  consistencyOf(action: 'read' | 'write', row: RowKey): ConsistencyOptions;
  /**
   * Called before each write.
   * @throws WRITE_EXPIRED if the client has disconnected
   */
  checkWrite?(): void;
  /**
   * Returns the earlier write of this item that the client is retrying, if any.
   * @throws RETRY_TOKEN_INVALID
   */
  pendingOf(row: RowKey, item: string): PendingWrite | undefined;
  /**
   * Adds a reply to the session.
   * @param item the item that was written, if any
   */
  recordReply(action: 'read' | 'write', row: RowKey, reply: ReplyMetadata, item?: string): void;
  /** Records a failed write, so that the client receives a retry token if its outcome is unknown. */
  recordFailure(row: RowKey, error: unknown): void;
  /** Records how the cache served a call, for the `Cache-Status` header. */
  recordCacheStatus?(status: CacheStatus): void;
  /** Returns the value that this request keeps for `key`, such as a cache or a batch. `create` runs on first use. */
  valueFor<T>(key: object, create: () => T): T;
}

/** The context of a call that may be made on behalf of an HTTP request. */
export interface ScopedContext extends CallContext {
  readonly scope?: CallScope;
}
