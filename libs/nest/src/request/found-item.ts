import { map, type OperatorFunction } from 'rxjs';
import { type ErrorDetails, TriptychError } from '@app/contracts';
import type { LookupReply } from '@app/services';

/** Emits the only item of a lookup, or fails with ITEM_NOT_FOUND. */
export function foundItem<T>(message: string, details: ErrorDetails): OperatorFunction<LookupReply<T>, T> {
  return map(({ found: [item] }) => {
    if (item === undefined || item === null) throw new TriptychError('ITEM_NOT_FOUND', message, details);
    return item;
  });
}
