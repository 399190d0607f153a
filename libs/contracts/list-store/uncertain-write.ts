/**
 * The error for a write that may have taken effect, or still may. It carries everything needed to retry the write. Any other
 * error from a write means that nothing was changed.
 */
import { type ErrorDetails, type Operation, type Placement, TriptychError } from '@app/contracts';
import type { PendingWrite, WriteFailure } from './list-store.js';

export class UncertainWrite extends TriptychError implements WriteFailure {
  constructor(
    code: 'STORE_WRITE_UNCERTAIN' | 'DEADLINE_EXCEEDED',
    message: string,
    details: ErrorDetails,
    readonly pending: PendingWrite,
    readonly seen: Uint8Array | undefined,
    options?: { cause?: unknown },
  ) {
    super(code, message, details, options);
  }
}

/** The error for the retry of an add that would bring back an item that has been removed since the first attempt. */
export const retryAfterRemoval = (item: string): TriptychError =>
  new TriptychError('RETRY_TOKEN_INVALID', `${item} was removed in the meantime, so this write cannot be retried`, { item });

/** Whether two operations on an item are identical, so that one can be treated as a retry of the other. */
export function sameOperation(a: Operation, b: Operation): boolean {
  if (a.kind === 'remove' || b.kind === 'remove') return a.kind === b.kind;
  if (a.kind === 'update' && b.kind === 'update')
    return (
      // A default such as the current time differs between attempts.
      (a.defaults === undefined) === (b.defaults === undefined) &&
      a.fields.length === b.fields.length &&
      a.fields.every((one) => b.fields.some(({ name, json }) => name === one.name && json === one.json))
    );
  if (a.kind === 'update' || b.kind === 'update') return false;
  if (a.kind === 'add' && b.kind === 'add')
    return Buffer.compare(a.value, b.value) === 0 && samePlacement(a.placement, b.placement);
  return a.kind === b.kind && samePlacement(a.placement, b.placement);
}

function samePlacement(a: Placement | undefined, b: Placement | undefined): boolean {
  if (typeof a !== 'object' || typeof b !== 'object') return a === b;
  if ('before' in a) return 'before' in b && a.before === b.before;
  return 'after' in b && a.after === b.after;
}
