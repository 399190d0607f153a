/**
 * Keeps a retry from bringing back a removed item (row model, F29). An add that finds its item may write a new cell: always in a
 * map, and in a set with regions (G1). If that cell reached no replica, a later removal cannot name it, so it would win on a retry.
 *
 * Such a retry is rejected. Acknowledging it without effect would break a guarantee: the first attempt may still arrive, and a
 * removal from another region may be older than the add.
 *
 * An add that found no item always commits. Without tombstones, the removal of its item looks like that of any other.
 */
import { concatMap, from, type Observable, toArray } from 'rxjs';
import type { CallContext } from '@app/contracts';
import type { ListStoreRequest, PendingWrite } from '@app/list-store';
import {
  abridged,
  CausalContext,
  decodeDelta,
  Fingerprint,
  decodeSeen,
  type Delta,
  encodeSeen,
  followedBy,
  isCell,
  NOTHING_SEEN,
  type PendingDot,
  type SeenRow,
} from '@app/store';
import { type BatchCalls, inParts, readLevelOf } from './batch-run.js';

/**
 * Emits the deltas that would bring back an item. Reads the row only if an add had found its item.
 * @param basis the session after PREPARE. An add that found no item lists all that it supersedes as pending (seen-row.ts).
 */
export function removedSince(
  get: BatchCalls['get'],
  { table, row, level, fallback }: ListStoreRequest,
  basis: SeenRow,
  deltas: readonly Delta[],
  context: CallContext,
): Observable<Delta[]> {
  const settled = basis.context.minus(dotsOf(basis.pending));
  const foundBy = (delta: Delta): Delta['supersedes'] => namedBy(delta).filter((dot) => settled.has(dot));
  const own = CausalContext.of(deltas.flatMap((delta) => [delta.dot, ...namedBy(delta)])).minus(basis.context);
  const fingerprint = Fingerprint.of(basis);
  const hasOnlyOwn = (now: CausalContext): boolean =>
    fingerprint === null ? basis.context.covers(now.minus(own)) : fingerprint.matches(now.minus(own));
  const rowRequest = { table, row, level: readLevelOf(level), fallback: fallback && readLevelOf(fallback) };

  const check = (adds: readonly Delta[]): Observable<Delta> => {
    // A read leaves only those dots pending that the row has neither applied nor voided.
    const pending = adds.flatMap((add) => [add.dot, ...foundBy(add)].map((dot) => ({ item: add.item, dot })));
    return get(
      { ...rowRequest, items: adds.map(({ item }) => item), seen: encodeSeen({ ...NOTHING_SEEN, pending }) },
      context,
    ).pipe(
      concatMap(({ items, seen }) => {
        const now = decodeSeen(seen);
        // If nobody else has written, at most the session's own late removal has arrived, which the add overrides (F14).
        if (hasOnlyOwn(now.context)) return [];
        const unseen = dotsOf(now.pending).minus(now.context);
        // In another region, the item may be absent only because it has not arrived.
        return adds.filter(
          (add, at) => items[at] === null && unseen.has(add.dot) && foundBy(add).some((dot) => !unseen.has(dot)),
        );
      }),
    );
  };
  return from(inParts(deltas.filter((delta) => isCell(delta) && foundBy(delta).length > 0))).pipe(concatMap(check), toArray());
}

/** Half of a retry token, or about 550 actors. */
const BASIS_MAX_BYTES = 6 * 1024;

/**
 * Abridges a basis that might not fit in a retry token. It still lists the writes that the delta names. Whether the store has lost
 * other writes of the basis is then known only while the row has no more dots than the basis (`Fingerprint.exceeds`).
 */
export function withShortBasis(pending: PendingWrite): PendingWrite {
  const { basis } = pending;
  if (basis === undefined || basis.length <= BASIS_MAX_BYTES) return pending;
  const delta = decodeDelta(pending.delta);
  const bases = delta.version !== null && 'bases' in delta.version ? delta.version.bases : [];
  // A basis is not a promise to a session, so a retry never needs all replicas merely to recognize it.
  return { ...pending, basis: encodeSeen(abridged({ ...decodeSeen(basis), isOnQuorum: true }, [...namedBy(delta), ...bases])) };
}

const namedBy = (delta: Delta): Delta['supersedes'] => [...delta.supersedes, ...followedBy(delta)];

const dotsOf = (pending: readonly PendingDot[]): CausalContext => CausalContext.of(pending.map(({ dot }) => dot));
