/**
 * What one session has seen of one row. The client carries it, so replicas keep no sessions. A replica whose row covers `context` may
 * answer a SESSION read alone. An answer at any other level must cover it too (row model, F19).
 *
 * `context` never says what a write supersedes: that would remove items that others added meanwhile (C5). Only the dots in `pending`
 * are superseded, by the session's next write to the item (F14).
 * Layout: format, flags (1: on a quorum; 2 and 4: what was forgotten), hlc, context, count of pending dots, each with its item.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { hasSeen, type RowKnowledge } from '../row/causal-map.js';
import { decodeDot, encodeDot, type Delta } from '../row/delta.js';
import { CausalContext } from './causal-context.js';
import { sameDot, type Dot } from './dot.js';

export interface SeenRow {
  readonly context: CausalContext;
  /** Whether a quorum of replicas is known to have all of `context`. */
  readonly isOnQuorum: boolean;
  /** The highest hybrid logical clock reading that the session was given; 0 if none. */
  readonly hlc: number;
  /**
   * The session's writes of unknown outcome, oldest first. An add is preceded by the dots that it supersedes, unless a quorum has them:
   * whoever overrides the add must name those too (superseded-dots.ts).
   */
  readonly pending: readonly PendingDot[];
  /**
   * Whether `context` is incomplete because the session's token had no room for all of it. 'on-quorum': a quorum has what is missing,
   * so the next read asks a quorum. 'anywhere': perhaps a single replica has it, so the next read asks all.
   */
  readonly forgotten: 'nothing' | 'on-quorum' | 'anywhere';
}

export interface PendingDot {
  readonly item: string;
  readonly dot: Dot;
}

export const NOTHING_SEEN: SeenRow = {
  context: CausalContext.EMPTY,
  isOnQuorum: true,
  hlc: 0,
  pending: [],
  forgotten: 'nothing',
};

/** The row covers what the session had seen, unless no replica does any more. */
export function seenAfterRead(seen: SeenRow, row: RowKnowledge, isOnQuorum: boolean, hlc: number): SeenRow {
  const unseen = seen.pending.filter(({ dot }) => !hasSeen(row, dot));
  // A dot that only one replica has seen stays listed as long as a write that may supersede it does.
  const pending = isOnQuorum ? unseen : seen.pending.filter(({ item }) => unseen.some((other) => other.item === item));
  return {
    context: row.context,
    isOnQuorum: isOnQuorum || (seen.isOnQuorum && row.context.equals(seen.context)),
    hlc,
    pending,
    forgotten: 'nothing',
  };
}

export function seenAfterWrite(seen: SeenRow, { item, dot, supersedes }: Delta, isOnQuorum: boolean, hlc: number): SeenRow {
  const isSettled = (other: PendingDot): boolean =>
    other.item === item && (sameDot(dot, other.dot) || supersedes.some((named) => sameDot(named, other.dot)));
  const pending = seen.pending.filter((other) => !isSettled(other));
  return { context: seen.context.with(dot), isOnQuorum: seen.isOnQuorum && isOnQuorum, hlc, pending, forgotten: seen.forgotten };
}

export function seenAfterPrepare(seen: SeenRow, { item, dot, hlc, supersedes, version }: Delta): SeenRow {
  const replaced = version?.facet === 'cell' ? supersedes.filter((other) => !(seen.isOnQuorum && seen.context.has(other))) : [];
  const dots = [...replaced, dot];
  const pending = seen.pending.filter((other) => !dots.some((named) => sameDot(named, other.dot)));
  for (const named of dots) pending.push({ item, dot: named });
  return { context: seen.context, isOnQuorum: seen.isOnQuorum, hlc: Math.max(seen.hlc, hlc), pending, forgotten: seen.forgotten };
}

export function mergeSeen(one: SeenRow, other: SeenRow): SeenRow {
  return {
    context: one.context.union(other.context),
    isOnQuorum: one.isOnQuorum && other.isOnQuorum,
    hlc: Math.max(one.hlc, other.hlc),
    // A write that either reply settles is settled.
    pending: one.pending.filter(({ dot }) => other.pending.some((also) => sameDot(also.dot, dot))),
    forgotten: one.forgotten === 'nothing' ? 'nothing' : other.forgotten,
  };
}

const FORMAT = 1;
const ON_QUORUM = 1;
const FORGOTTEN = ['nothing', 'on-quorum', 'anywhere'] as const;

/** Typical size of an actor in a context: its id, and one interval of a few thousand writes. */
const ACTOR_BYTES = 14;

export function encodeSeen({ context, isOnQuorum, hlc, pending, forgotten }: SeenRow): Uint8Array {
  // Large enough from the start: contexts have many actors after many restarts, and every reply contains one.
  const writer = new ByteWriter(64 + ACTOR_BYTES * context.actorCount);
  writer.u8(FORMAT);
  writer.u8((isOnQuorum ? ON_QUORUM : 0) | (FORGOTTEN.indexOf(forgotten) << 1));
  writer.varint(hlc);
  context.encode(writer);
  writer.list(pending, ({ item, dot }) => {
    writer.string(item);
    encodeDot(dot, writer);
  });
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT on bytes that `encodeSeen` did not write */
export function decodeSeen(bytes: Uint8Array): SeenRow {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('session', FORMAT);
    const flags = reader.u8();
    const forgotten = FORGOTTEN[flags >> 1];
    if (forgotten === undefined) throw reader.corrupt('flags of what a session has seen are not known');
    const hlc = reader.varint();
    const context = CausalContext.decode(reader);
    const pending = reader.list(() => ({ item: reader.string(), dot: decodeDot(reader) }));
    return { context, isOnQuorum: (flags & ON_QUORUM) === ON_QUORUM, hlc, pending, forgotten };
  });
}
