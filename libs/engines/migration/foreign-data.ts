/** Removes the other store's data from a request. Devices send such data back after a cutover, and this store would reject it. */
import { TriptychError } from '@app/contracts';
import type { ListStoreRequest, WriteRequest } from '@app/list-store';
import type { MigrationSide } from './migration-plan.js';

/** Drops the request's session state if the other store produced it. */
export function withoutForeignSession<R extends ListStoreRequest>(side: MigrationSide, request: R): R {
  if (request.seen === undefined || side.made(request.seen)) return request;
  const { seen: _, ...rest } = request;
  return rest as R;
}

/**
 * Like `withoutForeignSession`, for a write that goes only to this store.
 * @throws TriptychError RETRY_TOKEN_INVALID if the request retries a write that was sent to the other store. That write may have
 *   been applied and later undone, and this store cannot tell.
 */
export function localWrite(side: MigrationSide, request: WriteRequest): WriteRequest {
  if (request.pending !== undefined && !side.made(request.pending.delta)) throw startedElsewhere();
  return withoutForeignSession(side, request);
}

export const startedElsewhere = (): TriptychError =>
  new TriptychError(
    'RETRY_TOKEN_INVALID',
    'this write was started in another store: read the list to see whether it took effect',
  );
