/**
 * Decides whether a retried write is prepared again (B6, G5). After a restore or the loss of a region, the store may lack the
 * write's basis, which is the state from which its deltas were prepared. The deltas could then miss the current versions.
 *
 * A write does not start over if it has an add delta for every item and the store has already applied all of those deltas. The
 * adds took effect without their basis, and a second operation could bring back an item that has since been removed.
 */
import { deferThen } from '@app/circuit';
import { CausalContext, type Delta, encodeSeen, isCell, NOTHING_SEEN } from '@app/store';
import { type Observable, of } from 'rxjs';

/**
 * @param basis an encoded `SeenRow`
 * @param deltas returns each item's delta, or null for an item that was skipped or rejected
 * @param isLost emits true if every replica in every region has responded and none covers `seen`, an encoded `SeenRow`
 */
export function mustStartOver(
  basis: Uint8Array,
  deltas: () => readonly (Delta | null)[],
  isLost: (seen: Uint8Array) => Observable<boolean>,
): Observable<boolean> {
  return deferThen(
    () => isLost(basis),
    (isBasisLost) => {
      if (!isBasisLost) return of(false);
      const written = deltas();
      if (!written.every((delta) => delta !== null && isCell(delta))) return of(true);
      return isLost(encodeSeen({ ...NOTHING_SEEN, context: CausalContext.of(written.map(({ dot }) => dot)), isOnQuorum: false }));
    },
  );
}
