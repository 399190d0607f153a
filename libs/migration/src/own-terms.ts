/** What a store may be told of a request: devices bring back what another store has given them, and a store would refuse that. */
import { TriptychError } from '@app/contracts';
import type { ListStoreRequest, WriteRequest } from '@app/list-store';
import type { MigrationSide } from './migration-plan.js';

/** Leaves out what another store has given the session. */
export function ownTerms<R extends ListStoreRequest>(side: MigrationSide, request: R): R {
  if (request.seen === undefined || side.made(request.seen)) return request;
  const { seen: _, ...rest } = request;
  return rest as R;
}

/**
 * As a write of this store alone. @throws TriptychError RETRY_TOKEN_INVALID if it continues one of another store. It could have taken effect and
 * been undone by a later one since, which nobody can tell here.
 */
export function ownWrite(side: MigrationSide, request: WriteRequest): WriteRequest {
  if (request.pending !== undefined && !side.made(request.pending.delta)) {
    throw new TriptychError(
      'RETRY_TOKEN_INVALID',
      'this write was started in another store: read the list to see whether it took effect',
    );
  }
  return ownTerms(side, request);
}
