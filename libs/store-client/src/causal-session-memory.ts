/**
 * Session memory for the built-in engine, based on causal contexts. A context that no longer fits in the token is replaced by a
 * marker, because the session must still never see an older state. Reads of that row then go to a quorum, or to all replicas if
 * the state may have been on only one of them.
 *
 * Reading from all replicas fails while a zone is down, so three rules avoid it: a session reads at a quorum once its token is
 * half full, rows held by a quorum are evicted first, and all other rows are shortened before any of them is evicted.
 */
import type { SeenRows, SessionMemory } from '@app/list-store';
import { CausalContext, decodeSeen, encodeSeen, mergeSeen, namesOf, NOTHING_SEEN, type SeenRow } from '@app/store';

type Forgotten = SeenRow['forgotten'];

/** Indexed by the token's `forgotten` byte. */
const FORGOTTEN = ['nothing', 'on-quorum', 'anywhere'] as const;

export const causalSessionMemory: SessionMemory = {
  rowId: (key) => namesOf(key).token,
  merge: (one, other) => encodeSeen(mergeSeen(decodeSeen(one), decodeSeen(other))),
  /** Compares only the contexts. The bytes also contain the coordinator's clock, which advances on a write to any row. */
  isSameState: (one, other) => decodeSeen(one).context.equals(decodeSeen(other).context),
  recall: (forgotten) => encodeSeen({ ...NOTHING_SEEN, forgotten: FORGOTTEN[forgotten]! }),
  /** Forces a quorum read, which ensures that a quorum holds whatever the session sees. */
  whenCrowded(bytes) {
    const seen = decodeSeen(bytes);
    return encodeSeen({ ...seen, forgotten: most(seen.forgotten, 'on-quorum') });
  },
  forgetSome,
};

/** Checks the first byte that `encodeSeen` writes. After a migration, a token can still hold entries from another engine. */
const isOwn = ({ seen: [first] }: SeenRows['rows'][number]): boolean => first === 1;

/**
 * Evicts entries from another engine first, then the oldest entries in this order: rows that a quorum holds, contexts, other
 * rows, and finally pending writes. The pending writes of an item are evicted together, because a write must not be overridden
 * without the writes that it supersedes (F14).
 */
function forgetSome({ rows, forgotten }: SeenRows): SeenRows {
  const own = rows.filter(isOwn);
  if (own.length < rows.length) return { rows: own, forgotten };
  const all = rows.map((row) => ({ ...row, known: decodeSeen(row.seen) }));
  const settled = all.slice(1).filter(({ known }) => known.pending.length === 0);
  const withContext = all.findLast(({ known }) => !known.context.isEmpty);
  const dropped =
    settled.findLast(({ known }) => lostWith(known) !== 'anywhere') ?? (withContext === undefined ? settled.at(-1) : undefined);
  if (dropped !== undefined) {
    const lost = most(FORGOTTEN[forgotten]!, lostWith(dropped.known));
    return { rows: rows.filter(({ id }) => id !== dropped.id), forgotten: FORGOTTEN.indexOf(lost) };
  }
  const shortened = withContext ?? all.findLast(({ known }) => known.pending.length > 0)!;
  const { known } = shortened;
  const less: SeenRow =
    withContext === undefined
      ? { ...known, pending: known.pending.filter(({ item }) => item !== known.pending[0]!.item) }
      : { ...known, context: CausalContext.EMPTY, isOnQuorum: true, forgotten: lostWith(known) };
  return { rows: rows.map((row) => (row.id === shortened.id ? { id: row.id, seen: encodeSeen(less) } : row)), forgotten };
}

/** Returns the `forgotten` marker for a row whose context is discarded. */
function lostWith({ context, isOnQuorum, forgotten }: SeenRow): Forgotten {
  return context.isEmpty ? forgotten : most(forgotten, isOnQuorum ? 'on-quorum' : 'anywhere');
}

const most = (a: Forgotten, b: Forgotten): Forgotten => (FORGOTTEN.indexOf(a) > FORGOTTEN.indexOf(b) ? a : b);
