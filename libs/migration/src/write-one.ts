/** A write at one of two stores, which may continue one of unknown outcome. */
import type { CallContext } from '@app/contracts';
import type { ListStoreRequest, PendingWrite, WriteReply, WriteRequest } from '@app/list-store';
import { defer, map, type Observable } from 'rxjs';
import type { MigrationSide } from './migration-plan.js';
import { ownTerms, ownWrite } from './own-terms.js';

/** The delta of a write that this engine has, and of which the other one is not known to have it. */
export const HALF_DONE: Readonly<Record<MigrationSide['engine'], Uint8Array>> = {
  triptych: Uint8Array.of(0xfe),
  cassandra: Uint8Array.of(0xfd),
};

export const isHalfDoneAt = ({ engine }: MigrationSide, { delta }: PendingWrite): boolean =>
  delta.length === 1 && delta[0] === HALF_DONE[engine][0];

/** Errors: those of a write, and RETRY_TOKEN_INVALID for one that was begun at another store. */
export function writeOne(side: MigrationSide, request: WriteRequest, context: CallContext): Observable<WriteReply> {
  return defer(() => {
    const { pending } = request;
    return pending !== undefined && isHalfDoneAt(side, pending)
      ? readReply(side, request, context)
      : side.store.write(ownWrite(side, request), context);
  });
}

/** Answers with the item as it is now. */
export function readReply(side: MigrationSide, request: WriteRequest, context: CallContext): Observable<WriteReply> {
  const { table, row, item, level, fallback, seen } = request;
  const terms: ListStoreRequest = { table, row, ...(level && { level }), ...(fallback && { fallback }), ...(seen && { seen }) };
  return side.store
    .get({ ...ownTerms(side, terms), items: [item] }, context)
    .pipe(map(({ items, ...reply }) => ({ ...reply, item: items[0] ?? null })));
}
