/** The requests and replies of `ListStore.writeAll` and `ListStore.clear`, and the checks that every engine applies to them. */
import { hash } from 'node:crypto';
import { BATCH_ITEMS_MAX, type ErrorDetails, type Item, type NewItem, TriptychError } from '@app/contracts';
import type { ListStoreRequest, RowReply } from './list-store.js';

export interface ClearRequest extends ListStoreRequest {
  /** From the UncertainBatch of an earlier attempt of this request. The attempts together take effect only once. */
  readonly pending?: PendingBatch;
}

/** Names 1 to BATCH_ITEMS_MAX distinct items, in `add` and `remove` together. */
export interface WriteAllRequest extends ClearRequest {
  /**
   * New items are appended in this order, and existing items stay in place. A retry must name the same items in the same order,
   * but its values may differ. An add that an earlier attempt prepared keeps the value from that attempt.
   */
  readonly add?: readonly NewItem[];
  /** Applied before the adds, so that a removal makes room in a full list. */
  readonly remove?: readonly string[];
}

export type ItemResult =
  /**
   * `item` is the item now in the row, or for `removed`, the item that was removed. `present` means that the row already had the
   * item. In a table with `siblings: 'latest'`, its value is replaced nevertheless.
   */
  | { readonly result: 'added' | 'present' | 'removed'; readonly item: Item }
  | { readonly result: 'absent' }
  /** This add had no effect: LIST_FULL or STORE_VALUE_TOO_LARGE. The rest of the batch is not affected. */
  | { readonly result: 'rejected'; readonly error: TriptychError };

export interface WriteAllReply extends RowReply {
  /** One result for each entry of `add`, and then one for each entry of `remove`. A retry reports the original results. */
  readonly results: readonly ItemResult[];
}

export interface ClearReply extends RowReply {
  /** The number of items that all attempts together removed. */
  readonly removed: number;
}

/** Everything needed to resume a batch or a clear, through any gateway and at any time, given the same request. */
export interface PendingBatch {
  /** Identifies the request: its row, and the names of its items. */
  readonly requestHash: Uint8Array;
  /** Opaque data from which the engine resumes the operations. */
  readonly state: Uint8Array;
}

/** The error for a batch or a clear of which any part may have taken effect. Any other error means that nothing was changed. */
export class UncertainBatch extends TriptychError {
  constructor(
    code: 'STORE_WRITE_UNCERTAIN' | 'DEADLINE_EXCEEDED',
    message: string,
    details: ErrorDetails,
    readonly pending: PendingBatch,
    /** Records the unknown outcome in the session. Absent if an earlier batch was retried outside a session. */
    readonly seen: Uint8Array | undefined,
    options?: { cause?: unknown },
  ) {
    super(code, message, details, options);
  }
}

/** Tests by shape, because a gateway with custom endpoints can load two copies of the class. */
export const isUncertainBatch = (error: unknown): error is UncertainBatch =>
  error instanceof TriptychError && (error as Partial<UncertainBatch>).pending?.requestHash !== undefined;

export const REQUEST_HASH_BYTES = 12;

/** Binds an engine's state to the request that it resumes. */
export function pendingBatch(request: WriteAllRequest | ClearRequest, state: Uint8Array): PendingBatch {
  return { requestHash: requestHashOf(request), state };
}

/**
 * Returns the engine's state from the request's `pending`, or undefined for a first attempt.
 * @throws TriptychError RETRY_TOKEN_INVALID if `pending` belongs to another request
 */
export function resumedState(request: WriteAllRequest | ClearRequest): Uint8Array | undefined {
  const { pending } = request;
  if (pending !== undefined && Buffer.compare(pending.requestHash, requestHashOf(request)) !== 0)
    throw new TriptychError('RETRY_TOKEN_INVALID', 'the retry token belongs to another request');
  return pending?.state;
}

/**
 * Returns the names of a batch's items, in the order of its results.
 * @throws TriptychError REQUEST_INVALID unless the batch has 1 to BATCH_ITEMS_MAX distinct items
 */
export function batchItems({ add = [], remove = [] }: Pick<WriteAllRequest, 'add' | 'remove'>): string[] {
  const names = [...add.map(({ item }) => item), ...remove];
  if (names.length < 1 || names.length > BATCH_ITEMS_MAX || new Set(names).size < names.length)
    throw new TriptychError('REQUEST_INVALID', `a batch must have 1 to ${BATCH_ITEMS_MAX} distinct items`);
  return names;
}

function requestHashOf({ table, row, add = [], remove = [] }: WriteAllRequest): Uint8Array {
  const digest = hash('sha256', JSON.stringify([table, row, add.map(({ item }) => item), remove]), 'buffer');
  return Uint8Array.from(digest.subarray(0, REQUEST_HASH_BYTES));
}
