/** The public interface of the offline client. See docs/use/offline.md. */
import type { AddFavorite, Bookmark, Favorite, Rating } from '../api-types.js';
import type { ClientError } from '../client-error.js';
import type { Client, ClientOptions } from '../interfaces.js';
import type { ListEntry, ListFields } from '../list.js';

/** A key-value store such as `localStorage`. Its methods may return promises. */
export interface QueueStorage {
  getItem(key: string): string | null | undefined | Promise<string | null | undefined>;
  setItem(key: string, value: string): unknown;
  removeItem(key: string): unknown;
}

/** A change that the user has made on this device. */
export interface QueuedChange {
  readonly id: string;
  readonly list: 'favorites' | 'bookmarks' | 'ratings';
  /** `add` and `move` apply to favorites, and `set` to bookmarks and ratings. */
  readonly type: 'add' | 'move' | 'set' | 'remove';
  readonly filmId: string;
  readonly position?: AddFavorite['position'];
  /** The seconds watched, or the stars. */
  readonly value?: number;
  /** When the change was made, by the device's clock. It never decides a conflict between devices. */
  readonly madeAt: string;
}

/** A change to a declared list. Pass this type to `createOfflineClient` if you use `client.list`. */
export interface ListChange<Value = unknown> extends Pick<QueuedChange, 'id' | 'position' | 'madeAt'> {
  readonly type: QueuedChange['type'] | 'update';
  readonly list: string;
  /** The group that was passed to `client.list`, if any. */
  readonly group?: string;
  readonly itemId: string;
  readonly value?: Value;
  /** The fields of an `update`. */
  readonly fields?: ListFields<Value>;
  /** Set if the `update` creates an absent item. */
  readonly upsert?: true;
}

/** A queued change that the gateway rejected, or that may collide with another device's change. */
export interface Conflict<Other extends ListChange = never> {
  readonly change: QueuedChange | Other;
  /**
   * - `changed`: another device has changed the film since this device last saw it.
   * - `unknown`: the client cannot rule that out. The change is always held if it would replace an entry that the device had never
   *   read, or if the list has been written to without a visible difference. Otherwise, `whenUnsure` decides.
   * - `rejected`: the change cannot be applied; see `code`, `isErased` and `isDiscarded`.
   */
  readonly reason: 'changed' | 'unknown' | 'rejected';
  /** False if the change is dropped, or held back until `resolve` is called. True if it has taken effect, and this is only a notice. */
  readonly isApplied: boolean;
  /** The film's entry that the client found on the server, or null if there was none. */
  readonly theirs: Favorite | Bookmark | Rating | (Other extends ListChange<infer Value> ? ListEntry<Value> : never) | null;
  /** The error code of a rejected change. */
  readonly code?: ClientError['code'];
  /** Set instead of `code` if the user, the group or the list has been erased. The change is dropped, and `resolve` has no effect. */
  readonly isErased?: true;
  /** Set instead of `code` if the list keeps only items that are newer than the change. The change is dropped, like an erased one. */
  readonly isDiscarded?: true;
}

/** The options of `createOfflineClient`: those of `createClient`, a required `onConflict`, and the queue's storage and limit. */
export interface OfflineOptions<Other extends ListChange = never> extends ClientOptions {
  /** Called once for each new conflict, and at startup for each unresolved one. Doing nothing keeps the other device's change. */
  readonly onConflict: (conflict: Conflict<Other>) => void;
  /**
   * Called when a change has taken effect. `mayHaveRaced` is true for a delayed change that no condition has fully protected. For
   * example, a proxy may have removed the `ETag`.
   */
  readonly onSent?: (change: QueuedChange | Other, mayHaveRaced: boolean) => void;
  /** Called if the stored queue is damaged, or if sending fails for a reason that needs attention, such as denied access. */
  readonly onError?: (error: ClientError) => void;
  /** Whether to send a delayed change when there is no sign of a conflict, but one cannot be ruled out. Default: `send`. */
  readonly whenUnsure?: 'send' | 'hold';
  /** Holds the queue and the last known lists. Default: `storage`. */
  readonly queueStorage?: QueueStorage;
  /** A stable id of the signed-in person, which gives each person a separate queue. Default: `user`. Required if `user` is `me`. */
  readonly account?: string;
  /** Maximum number of queued changes. Default: 1,000. */
  readonly changesMax?: number;
}

/** A snapshot of the offline queue: the unacknowledged changes, and the conflicts that wait for `resolve`. */
export interface QueueStatus<Other extends ListChange = never> {
  /** The changes that have not been acknowledged, oldest first. */
  readonly changes: readonly (QueuedChange | Other)[];
  /** The conflicts whose changes are held back. */
  readonly conflicts: readonly Conflict<Other>[];
  /** Whether the last attempt to send the changes failed. */
  readonly isDelayed: boolean;
}

/** Observes, sends and discards the changes that are queued on the device, and resolves their conflicts, as `client.queue`. */
export interface OfflineQueue<Other extends ListChange = never> {
  readonly status: QueueStatus<Other>;
  /**
   * Calls `listener` with the status immediately, and again after every change.
   * @returns a function that unsubscribes
   */
  onStatus(listener: (status: QueueStatus<Other>) => void): () => void;
  /** Sends the queue now. Resolves once the earlier changes are acknowledged or held back, and rejects if sending fails. */
  flush(): Promise<void>;
  /** Resolves a conflict. `mine` queues the change again as a new one, and `theirs` discards it. */
  resolve(conflict: Conflict, keep: 'mine' | 'theirs'): Promise<void>;
  resolve(conflict: Conflict<Other>, keep: 'mine' | 'theirs'): Promise<void>;
  /** Deletes the queue, the conflicts and the last known lists from the device, for example when the user signs out. */
  discard(): Promise<void>;
}

/**
 * Writes of single items resolve once they are stored on the device, and reads include them. They are sent at the cluster's default
 * consistency level. A new bookmark, rating or map value replaces an unsent one, and `follow` always reports `changes: null`.
 *
 * The client obtains a whole list from the event stream, from `all`, or when you read every page in the default order. Until then, it
 * stores up to 2,000 single entries for `has`, `get` and `getMany`. Offline, `list` of bookmarks or ratings returns the stored values
 * as one page, with `degraded: true`.
 */
export interface OfflineClient extends Client {
  readonly queue: OfflineQueue;
}
