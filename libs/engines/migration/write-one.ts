/** Writes to one of the two stores. The request may be a retry of an earlier write whose outcome is unknown. */
import type { CallContext } from '@app/contracts';
import type { ListStoreRequest, PendingWrite, WriteReply, WriteRequest } from '@app/list-store';
import { defer, map, type Observable } from 'rxjs';
import type { MigrationSide } from './migration-plan.js';
import { withoutForeignSession, localWrite } from './foreign-data.js';

/**
 * For each engine, the `delta` that marks a half-done dual write: this engine has applied the write, but the other engine may not
 * have.
 */
export const HALF_DONE: Readonly<Record<MigrationSide['engine'], Uint8Array>> = {
  triptych: Uint8Array.of(0xfe),
  cassandra: Uint8Array.of(0xfd),
};

export const isHalfDoneAt = ({ engine }: MigrationSide, { delta }: PendingWrite): boolean =>
  delta.length === 1 && delta[0] === HALF_DONE[engine][0];

/** Fails with the errors of a write, or with RETRY_TOKEN_INVALID if the write was started in the other store. */
export function writeOne(side: MigrationSide, request: WriteRequest, context: CallContext): Observable<WriteReply> {
  return defer(() => {
    const { pending } = request;
    return pending !== undefined && isHalfDoneAt(side, pending)
      ? readReply(side, request, context)
      : side.store.write(localWrite(side, request), context);
  });
}

/** Builds the reply to a write from the item's current state. */
export function readReply(side: MigrationSide, request: WriteRequest, context: CallContext): Observable<WriteReply> {
  const { table, row, item, level, fallback, seen } = request;
  const rowRequest: ListStoreRequest = {
    table,
    row,
    ...(level && { level }),
    ...(fallback && { fallback }),
    ...(seen && { seen }),
  };
  return side.store
    .get({ ...withoutForeignSession(side, rowRequest), items: [item] }, context)
    .pipe(map(({ items, ...reply }) => ({ ...reply, item: items[0] ?? null })));
}
