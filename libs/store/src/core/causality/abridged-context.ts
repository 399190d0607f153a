/**
 * Keeps tokens small however many actors a row has (row model, F19). An abridged `seen` replaces its context with a fingerprint: the
 * number of dots and their hash. `forgotten` says whether a quorum has those dots, and `context` holds only the session's later writes.
 *
 * A replica *recognizes* the fingerprint if its own context has it, or had it before the latest operations. The replica then knows
 * exactly what the session has seen. Otherwise, the read relies on `forgotten`. Recognition needs a guess of which operations are
 * the latest, but a wrong guess only fails to match.
 *
 * After a restore, a fingerprint reveals lost writes only until the row has had more writes than it lost (`exceeds`). Later
 * responses lack `token-ahead=yes`. From about 550 actors, the same holds for the basis in a retry token, except for the versions
 * that its write replaces (`withShortBasis`).
 *
 * The fingerprint is the item name of a pending dot, the anchor, which `context` holds too. This keeps the layout that 0.4.0 reads.
 * A node of 0.4.0 relies on `forgotten`, and its read drops the pending dot, because the row has seen it. A gateway of 0.4.0 may
 * discard `context` with its later writes, so a fingerprint counts only while its anchor is still there.
 */
import { knob } from '../knob.js';
import type { Delta } from '../row/delta.js';
import { CausalContext } from './causal-context.js';
import { isAmong, type ActorId, type Dot } from './dot.js';
import { FINGERPRINT_PREFIX, isFingerprint, type SeenRow } from './seen-row.js';

/** Three starts of each of three replicas. A session token has room for six such contexts. */
export const SHORT_CONTEXT_ACTORS = 9;

/** Whether a token may have to abridge the context even if the session uses only a few rows. */
export const isLong = ({ actorCount }: CausalContext): boolean => actorCount > knob(SHORT_CONTEXT_ACTORS);

type Forgotten = SeenRow['forgotten'];

/** Returns what `forgotten` becomes when the context is abridged or discarded. */
export function forgottenWith({ context, isOnQuorum, forgotten }: SeenRow): Forgotten {
  if (context.isEmpty) return forgotten;
  return isOnQuorum && forgotten !== 'anywhere' ? 'on-quorum' : 'anywhere';
}

/** Discards the context and any fingerprint. */
export const withoutContext = (seen: SeenRow): SeenRow => ({
  ...seen,
  context: CausalContext.EMPTY,
  isOnQuorum: true,
  forgotten: forgottenWith(seen),
  pending: seen.pending.filter((each) => !isFingerprint(each)),
});

/**
 * A `seen` that has already forgotten something gets no fingerprint, which could not stand for that part.
 * @param kept dots that remain in the context, if it has them
 */
export function abridged(seen: SeenRow, kept: readonly Dot[] = []): SeenRow {
  const isKept = isAmong(kept);
  if (seen.forgotten !== 'nothing') return withoutContext(seen);
  for (const anchor of seen.context.dots()) if (!isKept(anchor)) return withFingerprint(seen, anchor, kept);
  return seen;
}

/** Abridges a long context that is on a quorum. Together with a write that is not, it could only be abridged as 'anywhere'. */
export const apartFromWrites = (seen: SeenRow): SeenRow => (seen.isOnQuorum && isLong(seen.context) ? abridged(seen) : seen);

/** No row has this dot, so a node of 0.4.0 sends the whole row, instead of the changes since the anchor. */
const EVENT_ANCHOR: Dot = { actor: '4'.padStart(16, '0') as ActorId, counter: 1 };

/** Abridges the `seen` of a watch event. A stream never waits for all replicas, so a quorum read is all that the result demands. */
export const abridgedEvent = (seen: SeenRow): SeenRow => withFingerprint({ ...seen, isOnQuorum: true }, EVENT_ANCHOR, []);

function withFingerprint(seen: SeenRow, anchor: Dot, kept: readonly Dot[]): SeenRow {
  const { context, isOnQuorum } = seen;
  const rest = withoutContext(seen);
  return {
    ...rest,
    context: CausalContext.of([anchor, ...kept.filter((dot) => context.has(dot))]),
    isOnQuorum,
    pending: [{ item: `${FINGERPRINT_PREFIX}${context.dotCount.toString(36)}.${context.hash}`, dot: anchor }, ...rest.pending],
  };
}

export class Fingerprint {
  /** @param listed the dots that the session has seen besides the fingerprint's */
  private constructor(
    readonly dotCount: number,
    readonly hash: string,
    readonly listed: CausalContext,
  ) {}

  /** Returns null unless `seen` is abridged. */
  static of({ context, pending, forgotten }: SeenRow): Fingerprint | null {
    const marker = forgotten === 'nothing' ? undefined : pending.find(isFingerprint);
    if (marker === undefined || !context.has(marker.dot)) return null;
    const [count = '', hash = ''] = marker.item.slice(FINGERPRINT_PREFIX.length).split('.');
    return new Fingerprint(Number.parseInt(count, 36), hash, context.without(marker.dot));
  }

  /**
   * Returns the abridged context if `context` is shown to include it, or else null.
   * @param recent returns the operations that the replica has applied last, oldest first
   */
  recognize(context: CausalContext, recent: () => readonly Delta[] = () => []): CausalContext | null {
    if (context.dotCount <= this.dotCount) return this.matches(context) ? context : null;
    const others = context.minus(this.listed);
    if (this.matches(others)) return others;
    const applied = recent().filter(({ dot }) => context.has(dot));
    // Another replica may have applied the operations in a different order.
    for (const deltas of [applied, applied.toSorted((a, b) => a.hlc - b.hlc)]) {
      for (const from of new Set([others, context])) {
        const excess = from.dotCount - this.dotCount;
        const dots = deltas.map(({ dot }) => dot).filter((dot) => from.has(dot));
        if (!(excess > 0 && excess <= dots.length)) continue;
        const earlier = from.minus(CausalContext.of(dots.slice(-excess)));
        if (this.matches(earlier)) return earlier;
      }
    }
    return null;
  }

  /** Whether `context` certainly lacks some of the abridged dots. */
  exceeds(context: CausalContext): boolean {
    return context.dotCount <= this.dotCount && !this.matches(context);
  }

  matches(context: CausalContext): boolean {
    return context.dotCount === this.dotCount && context.hash === this.hash;
  }
}

/** Whether `context` certainly includes all that the session has seen. `recent` is as for `Fingerprint.recognize`. */
export function isShownToInclude(context: CausalContext, seen: SeenRow, recent: () => readonly Delta[]): boolean {
  const fingerprint = Fingerprint.of(seen);
  if (fingerprint === null) return seen.forgotten === 'nothing' && context.covers(seen.context);
  return context.covers(fingerprint.listed) && fingerprint.recognize(context, recent) !== null;
}
