/** The public interface of a declared list. See docs/extend/lists.md. */
import type { FavoriteResult } from './api-types.js';
import type { AddOptions, CallOptions, PageOptions, WriteOptions } from './call-options.js';
import type { Change } from './core/followed-list.js';
import type { FollowOptions } from './follow.js';

/** An item of a declared list, with its value and the time of the write. */
export interface ListEntry<Value> {
  readonly itemId: string;
  /** Null if the stored value no longer fits the list's schema. Absent if the list has no values. */
  readonly value: Value | null;
  /** When the value was written or last updated, in ISO 8601. */
  readonly writtenAt: string;
}

/** One page of a declared list, with the cursor of the next page. */
export interface ListPage<Value> {
  readonly items: readonly ListEntry<Value>[];
  /** Pass it as `cursor` to get the next page. Null on the last page. */
  readonly nextCursor: string | null;
  /** The number of entries across all pages. */
  readonly total: number | null;
}

/** The outcome of `batch` for one item of a declared list. A rejected item has an `error`, and does not fail the batch. */
export interface ListResult<Value> extends Pick<FavoriteResult, 'result' | 'error'> {
  readonly itemId: string;
  /** The entry in the list, or for `removed`, the entry that was removed. */
  readonly entry?: ListEntry<Value>;
}

export type ListFields<Value> = { readonly [Name in keyof Value]?: Value[Name] | (undefined extends Value[Name] ? null : never) };

/** The methods work like those of `Favorites`. A call that the list does not support fails with REQUEST_INVALID. */
export interface List<Value> {
  /** Adds an item to a set. An item that is already in the list keeps its value. */
  add(
    item: string,
    ...options: undefined extends Value
      ? [options?: AddOptions & { readonly value?: Value }]
      : [options: AddOptions & { readonly value: Value }]
  ): Promise<ListEntry<Value>>;
  move(item: string, position: NonNullable<AddOptions['position']>, options?: WriteOptions): Promise<ListEntry<Value>>;
  /** Sets or replaces the value of an item in a map. The last write wins. */
  set(item: string, value: Value, options?: AddOptions): Promise<ListEntry<Value>>;
  /**
   * Changes the named top-level fields of an item in an `updatable` map, and keeps the others. Null deletes an optional field that
   * cannot be null. With `upsert`, an absent item is created from the schema's defaults, so `fields` must include every required field
   * that has none. Otherwise, an absent item fails with ITEM_NOT_FOUND. The offline client reports that as a conflict instead, and
   * resolves with a null `value` if it does not know the item.
   */
  update(
    item: string,
    fields: ListFields<Value>,
    options?: WriteOptions & { readonly upsert?: boolean },
  ): Promise<ListEntry<Value>>;
  remove(item: string, options?: WriteOptions): Promise<void>;
  /** Adds or sets, and removes, up to 500 items in one request. Returns a result for each item, adds first. */
  batch(
    changes: {
      readonly add?: readonly ({ readonly itemId: string } & (undefined extends Value
        ? { readonly value?: Value }
        : { readonly value: Value }))[];
      readonly remove?: readonly string[];
    },
    options?: CallOptions,
  ): Promise<readonly ListResult<Value>[]>;
  /** Removes every item, and returns their number. */
  clear(options?: CallOptions): Promise<number>;
  has(item: string, options?: CallOptions): Promise<boolean>;
  /** Returns null if the item is not in the list. */
  get(item: string, options?: CallOptions): Promise<ListEntry<Value> | null>;
  /** Returns the entries in the given order, omitting items that are not in the list. */
  getMany(items: readonly string[], options?: CallOptions): Promise<readonly ListEntry<Value>[]>;
  /** Returns one page of the list. */
  list(
    options?: PageOptions & { readonly sort?: 'position' | 'added'; readonly order?: 'asc' | 'desc' },
  ): Promise<ListPage<Value>>;
  /** Returns the whole list. */
  all(options?: CallOptions): Promise<readonly ListEntry<Value>[]>;
  /**
   * Calls `listener` with the whole list, initially and after every change from any device. A new value in a map is an `added`.
   * @returns a function that unsubscribes
   */
  follow(
    listener: (update: {
      readonly items: readonly ListEntry<Value>[];
      readonly changes: readonly { readonly type: Change['type']; readonly itemId: string }[] | null;
    }) => void,
    options?: Omit<FollowOptions, 'include'>,
  ): () => void;
}
