/**
 * Session memory for the built-in engine, based on causal contexts. When a row's context no longer fits in the token, it is
 * replaced by a `forgotten` marker. The session must still never see an older state, so reads of that row then go to a quorum. If
 * the forgotten state may have been on only one replica, they go to all replicas.
 *
 * Reading from all replicas fails while a zone is down, so three rules make it rare:
 * - A session reads at a quorum once its token is half full.
 * - Rows whose state is known to be on a quorum are evicted first.
 * - No other row is evicted until every context has been replaced by a marker.
 */
import type { SeenRows, SessionMemory } from '@app/list-store';
import { CausalContext, decodeSeen, encodeSeen, mergeSeen, namesOf, NOTHING_SEEN, type SeenRow } from '@app/store';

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
  recall: (forgotten) => encodeSeen({ ...NOTHING_SEEN, forgotten: FORGOTTEN[forgotten]! }),
  /** Called when the token is half full. Forces a quorum read, which ensures that a quorum holds whatever the session sees. */
  whenCrowded(bytes) {
    const seen = decodeSeen(bytes);
    return encodeSeen({ ...seen, forgotten: most(seen.forgotten, 'on-quorum') });
  },
  forgetSome,
};

/**
 * Whether this engine wrote the entry, judging by the first byte from `encodeSeen`. After a migration, a token can still hold
 * entries from another engine.
 */
const isOwn = ({ seen: [first] }: SeenRows['rows'][number]): boolean => first === 1;

/**
 * Frees space in the token. Entries from another engine are evicted first. After that, the oldest entry of the first available
 * kind is evicted:
 * 1. rows whose state is on a quorum;
 * 2. contexts;
 * 3. other rows;
 * 4. pending writes.
 *
 * The pending writes of an item are evicted together, because a later write that overrides one of them must also override the
 * writes that this one supersedes (F14).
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
