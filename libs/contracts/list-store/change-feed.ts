/** Tells a follower which rows of a list it must read again. */
import type { Observable } from 'rxjs';
import type { CallContext, FollowedList, RowKey } from '@app/contracts';

export interface FeedRequest<Position> extends FollowedList {
  readonly follower: string;
  readonly parts: readonly {
    /** 0 <= part < FOLLOWER_PARTS. */
    readonly part: number;
    /** From an earlier reply. Without one, the feed starts with every row. */
    readonly position: Position | undefined;
    readonly lagMs: number | undefined;
  }[];
  /** False while the follower has enough scanned rows to work on. */
  readonly mayScan: boolean;
}

export interface FeedPage<Position> {
  readonly changed: readonly string[];
  /** Rows that may have changed while the feed could not tell. They are less urgent. */
  readonly scanned: readonly string[];
  /** The rows that a pass without a position has left out of `scanned`, because they have no items. */
  readonly empty: readonly string[];
  readonly position: Position;
  /** Whether the requested position was of no use. The store may then lack rows that it has reported before. */
  readonly startsOver: boolean;
  /** Whether the feed has more to report at once. */
  readonly more: boolean;
  /** If set, the feed has now reported every write that a quorum had at this monotonic time. */
  readonly currentAtMs?: number | undefined;
}

export interface ChangeFeed<Position = unknown> {
  /** Identifies the store, in which alone a position is valid. Null until the store is connected. */
  storeId(): string | null;
  /** Whether positions are JSON that another process can resume from. */
  readonly isResumable: boolean;
  /** Returns the part that a row belongs to. Absent if only the store can tell. */
  partOf?(key: RowKey): number;
  /** Emits a page for each part. Each write is eventually followed by a page after which a QUORUM read of its row shows it. */
  read(request: FeedRequest<Position>, context: CallContext): Observable<readonly FeedPage<Position>[]>;
  /**
   * Emits once, when a read from these positions may report something, or as soon as the feed cannot tell. The caller must have
   * handled everything before the positions. Never fails. Absent if the feed can only be polled.
   */
  wait?(request: Omit<FeedRequest<Position>, 'mayScan'>): Observable<void>;
}
