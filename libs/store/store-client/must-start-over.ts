/**
 * Decides whether a retried write is prepared again (B6, G5). After a restore or the loss of a region, the store may lack the
 * write's basis, which is the state from which its deltas were prepared. The deltas could then miss the current versions.
 *
 * A write does not start over if every item that was not rejected has an add delta and the store has already applied all of those
 * deltas. The adds took effect without their basis, and a second operation could bring back an item that has since been removed.
 */
import type { GetReply } from '@app/contracts';
import { decodeSeen, type Delta, isCell } from '@app/store';

/**
 * @param reply the response to a read with `isBasis`. If the basis is lost, `reply.seen` is the merged state of all replicas.
 * @param deltas returns the delta of each item that was not rejected, or null for an item that was skipped because the basis
 *   showed that there was nothing to write
 */
export function mustStartOver({ achieved, seen }: GetReply, deltas: () => readonly (Delta | null)[]): boolean {
  if (!achieved.tokenAhead) return false;
  const { context } = decodeSeen(seen);
  return !deltas().every((delta) => delta !== null && isCell(delta) && context.has(delta.dot));
}
