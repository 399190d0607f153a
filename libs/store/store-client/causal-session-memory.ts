/**
 * Session memory for the built-in engine, based on causal contexts. When a row's context no longer fits in the token, it is
 * replaced by a `forgotten` marker. The session must still never see an older state, so reads of that row then go to a quorum. If
 * the forgotten state may have been on only one replica, they go to all replicas.
 *
 * Reading from all replicas fails while a zone is down, so three rules make it rare:
 * - A session reads at a quorum once its token is half full.
 * - Rows whose state is known to be on a quorum are evicted first.
 * - No other row is evicted until every context has been replaced by a marker.
 *
 * A row that names its region is shortened before any row is evicted. An evicted row's region is unknown, so the next request
 * for any row that the token lacks must query all regions (G3).
 */
import type { SeenRows, SessionMemory } from '@app/list-store';
import { CausalContext, decodeSeen, encodeSeen, isEncodedSeen, mergeSeen, namesOf, NOTHING_SEEN, type SeenRow } from '@app/store';

type Forgotten = SeenRow['forgotten'];

/** Indexed by the token's `forgotten` byte. */
const FORGOTTEN = ['nothing', 'on-quorum', 'anywhere'] as const;

export const causalSessionMemory: SessionMemory = {
  rowId: (key) => namesOf(key).token,
  merge: (one, other) => encodeSeen(mergeSeen(decodeSeen(one), decodeSeen(other))),
  /**
   * Compares only the contexts. The encoded `seen` also contains the coordinator's clock, which advances on a write to any row.
   */
  isSameState: (one, other) => decodeSeen(one).context.equals(decodeSeen(other).context),
  stateOf(seen) {
    try {
      return encodeSeen({ ...NOTHING_SEEN, context: decodeSeen(seen).context });
    } catch {
      // A custom service can stream the events of another engine.
      return seen;
    }
  },
  recall: (forgotten) => encodeSeen({ ...NOTHING_SEEN, forgotten: FORGOTTEN[forgotten]! }),
  /** Called when the token is half full. Forces a quorum read, which ensures that a quorum holds whatever the session sees. */
  whenCrowded(bytes) {
    const seen = decodeSeen(bytes);
    return encodeSeen({ ...seen, forgotten: most(seen.forgotten, 'on-quorum') });
  },
  forgetSome,
};

/**
 * Frees space in the token. Entries from another engine, left by a migration, are evicted first. After that, the oldest entry
 * of the first available kind is evicted:
 * 1. contexts that are on a quorum of a named region;
 * 2. rows whose state is on a quorum;
 * 3. contexts;
 * 4. other rows;
 * 5. recent adds;
 * 6. pending writes.
 *
 * The pending writes of an item are evicted together, because a later write that overrides one of them must also override the
 * writes that this one supersedes (F14).
 */
function forgetSome({ rows, forgotten }: SeenRows): SeenRows {
  const own = rows.filter(({ seen }) => isEncodedSeen(seen));
  if (own.length < rows.length) return { rows: own, forgotten };
  const all = rows.map((row) => ({ ...row, known: decodeSeen(row.seen) }));
  const shorten = ({ id, known }: (typeof all)[number]): SeenRows => ({
    rows: rows.map((row) => (row.id === id ? { id, seen: encodeSeen(shortened(known)) } : row)),
    forgotten,
  });
  const regional = all.findLast(({ known }) => known.region !== undefined && known.isOnQuorum && !known.context.isEmpty);
  if (regional !== undefined) return shorten(regional);
  const settled = all.slice(1).filter(({ known }) => known.pending.length === 0);
  const withContext = all.findLast(({ known }) => !known.context.isEmpty);
  const dropped =
    settled.findLast(({ known }) => lostWith(known) !== 'anywhere') ?? (withContext === undefined ? settled.at(-1) : undefined);
  if (dropped !== undefined) {
    const lost = most(FORGOTTEN[forgotten]!, lostWith(dropped.known));
    return { rows: rows.filter(({ id }) => id !== dropped.id), forgotten: FORGOTTEN.indexOf(lost) };
  }
  const withRecent = all.findLast(({ known: { recent = [] } }) => recent.length > 0);
  return shorten(withContext ?? withRecent ?? all.findLast(({ known }) => known.pending.length > 0)!);
}

/** Discards the row's context, or else its oldest recent add, or else the pending writes of one item. */
function shortened(known: SeenRow): SeenRow {
  const { context, recent = [], pending } = known;
  if (!context.isEmpty) return { ...known, context: CausalContext.EMPTY, isOnQuorum: true, forgotten: lostWith(known) };
  if (recent.length > 0) return { ...known, recent: recent.slice(1) };
  return { ...known, pending: pending.filter(({ item }) => item !== pending[0]!.item) };
}

/** Returns the `forgotten` marker for a row whose context is discarded. */
function lostWith({ context, isOnQuorum, forgotten }: SeenRow): Forgotten {
  return context.isEmpty ? forgotten : most(forgotten, isOnQuorum ? 'on-quorum' : 'anywhere');
}

const most = (a: Forgotten, b: Forgotten): Forgotten => (FORGOTTEN.indexOf(a) > FORGOTTEN.indexOf(b) ? a : b);
