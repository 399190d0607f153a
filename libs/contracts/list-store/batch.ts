/** Validation and handling of unknown outcomes for `ListStore.writeAll` and `ListStore.clear`, shared by all engines. */
import { hash } from 'node:crypto';
import { BATCH_ITEMS_MAX, type ErrorDetails, type RowKey, TriptychError } from '@app/contracts';
import type { ClearRequest, PendingBatch, WriteAllRequest } from './list-store.js';

/** The error for a batch or a clear that may have taken effect, fully or in part. Any other error means that nothing changed. */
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

/** Checks the shape instead of using `instanceof`, because a gateway with custom endpoints can load two copies of the class. */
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
 * Call this before a retry prepares its adds anew.
 * @throws TriptychError RETRY_TOKEN_INVALID if the retry lacks their values
 */
export function requireValues({ pending, add = [] }: WriteAllRequest): void {
  if (pending?.lacksValues && add.length > 0)
    throw new TriptychError('RETRY_TOKEN_INVALID', 'the batch cannot be resumed: read the list, and send a new request');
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

/** The items that a batch names. A clear has neither field. */
export interface BatchItems {
  readonly add?: readonly { readonly item: string }[];
  readonly remove?: readonly string[];
}

export function requestHashOf({ table, row, add = [], remove = [] }: RowKey & BatchItems): Uint8Array {
  const digest = hash('sha256', JSON.stringify([table, row, add.map(({ item }) => item), remove]), 'buffer');
  return Uint8Array.from(digest.subarray(0, REQUEST_HASH_BYTES));
}
