/**
 * How a session remembers rows of the replicated store: by causal contexts. When one no longer fits into the token, a mark takes its
 * place, because the session must still not see an older state. Reads of the row then ask a quorum, or all replicas if perhaps only
 * one of them held what was seen. Asking all fails while a zone is down, so it is avoided: a session whose token is half full reads
 * at a quorum, rows that a quorum holds are dropped first, and others are shortened one by one before any of them is dropped.
 */
import type { SeenRows, SessionMemory } from '@app/list-store';
import { CausalContext, decodeSeen, encodeSeen, mergeSeen, namesOf, NOTHING_SEEN, type SeenRow } from '@app/store';

type Forgotten = SeenRow['forgotten'];

/** By the byte that the token has for it. */
const FORGOTTEN = ['nothing', 'on-quorum', 'anywhere'] as const;

export const causalSessionMemory: SessionMemory = {
  rowId: (key) => namesOf(key).token,
  merge: (one, other) => encodeSeen(mergeSeen(decodeSeen(one), decodeSeen(other))),
  /** The bytes also hold the coordinator's clock, which every write to any row moves. */
  isSameState: (one, other) => decodeSeen(one).context.equals(decodeSeen(other).context),
  recall: (forgotten) => encodeSeen({ ...NOTHING_SEEN, forgotten: FORGOTTEN[forgotten]! }),
  /** Read at a quorum, which then holds what is shown. */
  whenCrowded(bytes) {
    const seen = decodeSeen(bytes);
    return encodeSeen({ ...seen, forgotten: most(seen.forgotten, 'on-quorum') });
  },
  forgetSome,
};

/** How `encodeSeen` begins. After a move from another engine, a token can still have what that one gave. */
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

/** What a session no longer knows of a row when its context is given up. */
function lostWith({ context, isOnQuorum, forgotten }: SeenRow): Forgotten {
  return context.isEmpty ? forgotten : most(forgotten, isOnQuorum ? 'on-quorum' : 'anywhere');
}

const most = (a: Forgotten, b: Forgotten): Forgotten => (FORGOTTEN.indexOf(a) > FORGOTTEN.indexOf(b) ? a : b);
