/**
 * Session memory for the built-in engine, based on causal contexts. When the token is full, a long context is abridged to a
 * fingerprint (abridged-context.ts), and a short one is replaced by a `forgotten` marker. The session must still never see an older
 * state, so reads of that row then go to a quorum. If the forgotten state may have been on only one replica, they go to all replicas.
 *
 * Reading from all replicas fails while a zone is down, so four rules make it rare:
 * - A node confirms a long context with a quorum, and a write below a quorum is recorded apart from that context.
 * - A session reads at a quorum once its token is half full.
 * - Rows whose state is known to be on a quorum are evicted first.
 * - No other row is evicted until every context has been replaced by a marker.
 *
 * A row that names its region is shortened before any row is evicted. An evicted row's region is unknown, so the next request
 * for any row that the token lacks must query all regions (G3).
 */
import type { SeenRows, SessionMemory } from '@app/list-store';
import {
  abridged,
  abridgedEvent,
  decodeSeen,
  encodeSeen,
  forgottenWith,
  isEncodedSeen,
  isFingerprint,
  isLong,
  mergeSeen,
  namesOf,
  NOTHING_SEEN,
  type SeenRow,
  withoutContext,
} from '@app/store';

type Forgotten = SeenRow['forgotten'];

/** Indexed by the token's `forgotten` byte. */
const FORGOTTEN = ['nothing', 'on-quorum', 'anywhere'] as const;

export const causalSessionMemory: SessionMemory = {
  rowId: (key) => namesOf(key).token,
  merge: (one, other) => encodeSeen(merged(decodeSeen(one), decodeSeen(other))),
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
  abridgeEvent(seen) {
    try {
      return encodeSeen(abridgedEvent(decodeSeen(seen)));
    } catch {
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

/** A fingerprint is no shorter than a context with this many actors. */
const FINGERPRINT_ACTORS = 4;

/** Like `mergeSeen`, but keeps what a fingerprint stood for, and does not let a long context lose its quorum. */
function merged(one: SeenRow, other: SeenRow): SeenRow {
  const both = mergeSeen(one, other);
  const [ours, theirs] = [one, other].map(({ pending }) => pending.find(isFingerprint)?.item);
  const isSetApart = (seen: SeenRow): boolean => seen.isOnQuorum && !both.isOnQuorum && isLong(seen.context);
  if (ours === theirs && !isSetApart(one) && !isSetApart(other)) return both;
  const [first, second] = [one, other].map((seen) => (isSetApart(seen) ? withoutContext(seen) : seen));
  return {
    ...mergeSeen(first!, second!),
    pending: both.pending.filter((each) => !isFingerprint(each)),
    // A write adds only a fingerprint that is on a quorum. Any other is the request's, which a read has honored.
    forgotten: most(both.forgotten, 'on-quorum'),
  };
}

/**
 * Frees space in the token. Entries from another engine, left by a migration, are evicted first, and then long contexts are
 * abridged. After that, the oldest entry of the first available kind is evicted:
 * 1. contexts that are on a quorum of a named region;
 * 2. rows whose state is on a quorum;
 * 3. contexts, which leave a fingerprint if that is shorter;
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
  const shorten = ({ id, known }: (typeof all)[number], how: (known: SeenRow) => SeenRow = shortened): SeenRows => ({
    rows: rows.map((row) => (row.id === id ? { id, seen: encodeSeen(how(known)) } : row)),
    forgotten,
  });
  const abridgeable = all.filter(({ known }) => known.context.actorCount > FINGERPRINT_ACTORS);
  const long = abridgeable.filter(({ known }) => isLong(known.context));
  if (long.length > 0) return shorten(long.findLast(({ known }) => known.isOnQuorum) ?? long.at(-1)!, abridged);
  const regional = all.findLast(({ known }) => known.region !== undefined && known.isOnQuorum && !known.context.isEmpty);
  if (regional !== undefined) return shorten(regional);
  const settled = all.slice(1).filter(({ known }) => known.pending.every(isFingerprint));
  const withContext = all.findLast(({ known }) => !known.context.isEmpty);
  const dropped =
    settled.findLast(({ known }) => forgottenWith(known) !== 'anywhere') ??
    (withContext === undefined ? settled.at(-1) : undefined);
  if (dropped !== undefined) {
    const lost = most(FORGOTTEN[forgotten]!, forgottenWith(dropped.known));
    return { rows: rows.filter(({ id }) => id !== dropped.id), forgotten: FORGOTTEN.indexOf(lost) };
  }
  if (abridgeable.length > 0) return shorten(abridgeable.at(-1)!, abridged);
  const withRecent = all.findLast(({ known: { recent = [] } }) => recent.length > 0);
  return shorten(withContext ?? withRecent ?? all.findLast(({ known }) => known.pending.length > 0)!);
}

/** Discards the row's context, or else its oldest recent add, or else the pending writes of one item. */
function shortened(known: SeenRow): SeenRow {
  const { context, recent = [], pending } = known;
  if (!context.isEmpty) return withoutContext(known);
  if (recent.length > 0) return { ...known, recent: recent.slice(1) };
  return { ...known, pending: pending.filter(({ item }) => item !== pending[0]!.item) };
}

const most = (a: Forgotten, b: Forgotten): Forgotten => (FORGOTTEN.indexOf(a) > FORGOTTEN.indexOf(b) ? a : b);
