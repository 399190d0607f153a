/**
 * The state of one row as seen by one session. The client carries this state, so replicas store nothing per session. A replica
 * can serve a SESSION read alone if its copy of the row covers `context`. A response at any other level must cover `context` too
 * (row model, F19).
 *
 * `context` never determines what a write supersedes, because the write would then remove items that other clients have added in
 * the meantime (C5). The only dots that the session contributes to its next write to an item are those in `pending` (F14) and
 * `recent` (G4).
 *
 * Layout: format, flags (1: `isOnQuorum`; 2 and 4: `forgotten`), hlc, context, number of pending dots, each dot with its item.
 * Format 2 continues with a byte of flags (1: `region` follows; 2: `recent` follows). Only linked clusters set these fields, so
 * a cluster with one region writes format 1, which every release can read.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { hasSeen, type RowKnowledge } from '../row/causal-map.js';
import { decodeDot, encodeDot, isCell, type Delta } from '../row/delta.js';
import { CausalContext } from './causal-context.js';
import { isAmong, sameDot, type Dot } from './dot.js';
import { withoutPendingUpdate, withPendingUpdate, type PendingDot } from './seen-updates.js';

export interface SeenRow {
  readonly context: CausalContext;
  /** Whether a quorum of replicas is known to have all of `context`. */
  readonly isOnQuorum: boolean;
  /** The highest hybrid logical clock reading that the session has received, or 0. */
  readonly hlc: number;
  /**
   * The session's writes whose outcome is unknown, oldest first. Before each add, the list also holds the dots that the add
   * supersedes, except those that a quorum already has. They are needed because a later write that supersedes the add must
   * supersede them too (superseded-dots.ts).
   */
  readonly pending: readonly PendingDot[];
  /**
   * Whether part of `context` was dropped to fit into a token. With 'on-quorum', a quorum has the dropped part, so the next read
   * queries a quorum. With 'anywhere', only one replica may have it, so the next read queries all replicas. Neither is needed if the
   * replicas recognize the part by its fingerprint (abridged-context.ts).
   */
  readonly forgotten: 'nothing' | 'on-quorum' | 'anywhere';
  /**
   * The tag of the region whose replicas `context`, `isOnQuorum` and `forgotten` refer to (G3). If it is absent, they may refer to
   * any region.
   */
  readonly region?: number | undefined;
  /**
   * The session's last acknowledged adds, oldest first (G4). Another region may not have received them, and a write there must
   * still supersede them. If the field is absent, adds are not recorded.
   */
  readonly recent?: readonly PendingDot[] | undefined;
}

export type { PendingDot };

/** Begins the item of a pending dot that holds a fingerprint (abridged-context.ts). No valid name begins with it. */
export const FINGERPRINT_PREFIX = '#';

export const isFingerprint = ({ item }: PendingDot): boolean => item.startsWith(FINGERPRINT_PREFIX);

export const NOTHING_SEEN: SeenRow = {
  context: CausalContext.EMPTY,
  isOnQuorum: true,
  hlc: 0,
  pending: [],
  forgotten: 'nothing',
};

/**
 * Returns whether the session may have seen something that only another region has (G3).
 * @param ownTag the tag of the region that serves the request
 */
export function isForeign({ context, forgotten, region }: SeenRow, ownTag: number, isLinked: boolean): boolean {
  if (context.isEmpty && forgotten === 'nothing') return false;
  return region === undefined ? isLinked : region !== ownTag;
}

/**
 * Updates the session after a read. `row` covers everything that the session had seen, unless all replicas have lost some of that
 * data.
 */
export function seenAfterRead(seen: SeenRow, row: RowKnowledge, isOnQuorum: boolean, hlc: number): SeenRow {
  const unseen = seen.pending.filter((each) => !hasSeen(row, each.dot) && !isFingerprint(each));
  // Without a quorum, only one replica may have seen a dot. The dot then remains pending while the same item has an unseen write,
  // because that write may supersede it.
  const open = isOnQuorum ? null : new Set(unseen.map(({ item }) => item));
  const pending = open === null ? unseen : seen.pending.filter(({ item }) => open.has(item));
  return {
    ...seen,
    context: row.context,
    isOnQuorum: isOnQuorum || (seen.isOnQuorum && row.context.equals(seen.context)),
    hlc,
    pending,
    forgotten: 'nothing',
  };
}

export function seenAfterWrite(seen: SeenRow, delta: Delta, isOnQuorum: boolean, hlc: number): SeenRow {
  const { item, dot, supersedes, version } = delta;
  const hasFields = version?.facet === 'cell' ? version.creation !== undefined : version?.facet === 'update';
  const isSettled = isAmong([dot, ...supersedes]);
  const pending = seen.pending.filter((other) => other.item !== item || !isSettled(other.dot));
  return {
    ...withRecentAdds(seen, [delta]),
    context: seen.context.with(dot),
    isOnQuorum: seen.isOnQuorum && isOnQuorum,
    hlc,
    pending: hasFields ? withoutPendingUpdate(pending, delta.hlc) : pending,
  };
}

const RECENT_ADDS_MAX = 4;

/** Records the adds among the acknowledged `deltas`, if the session records adds. */
export function withRecentAdds(seen: SeenRow, deltas: readonly Delta[]): SeenRow {
  if (seen.recent === undefined) return seen;
  const adds = deltas
    .filter(isCell)
    .slice(-RECENT_ADDS_MAX)
    .map(({ item, dot }) => ({ item, dot }));
  return { ...seen, recent: lastAdds(seen.recent, adds) };
}

function lastAdds(earlier: readonly PendingDot[], later: readonly PendingDot[]): PendingDot[] {
  const added = later.filter(({ dot }) => !earlier.some((known) => sameDot(known.dot, dot)));
  return [...earlier, ...added].slice(-RECENT_ADDS_MAX);
}

/**
 * @param isAbsent whether the write found no item. An add may then supersede a leftover position or update. It lists them even if
 *   a quorum has them, so that its retry does not take them for an item that has since been removed (F29).
 */
export function seenAfterPrepare(seen: SeenRow, { item, dot, hlc, supersedes, version }: Delta, isAbsent = false): SeenRow {
  if (version?.facet === 'update') return { ...seen, pending: withPendingUpdate(seen.pending, hlc) };
  const isListed = (other: Dot): boolean => isAbsent || !(seen.isOnQuorum && seen.context.has(other));
  const replaced = version?.facet === 'cell' ? supersedes.filter(isListed) : [];
  const dots = [...replaced, dot];
  const isNamed = isAmong(dots);
  const pending = seen.pending.filter((other) => !isNamed(other.dot));
  for (const named of dots) pending.push({ item, dot: named });
  // A creation is pending both as an add and as an update.
  const isCreation = version?.facet === 'cell' && version.creation !== undefined;
  return { ...seen, hlc: Math.max(seen.hlc, hlc), pending: isCreation ? withPendingUpdate(pending, hlc) : pending };
}

export function mergeSeen(one: SeenRow, other: SeenRow): SeenRow {
  return {
    context: one.context.union(other.context),
    isOnQuorum: one.isOnQuorum && other.isOnQuorum,
    hlc: Math.max(one.hlc, other.hlc),
    // A write remains pending only if it is pending in both.
    pending: one.pending.filter(({ dot }) => other.pending.some((also) => sameDot(also.dot, dot))),
    forgotten: one.forgotten === 'nothing' ? 'nothing' : other.forgotten,
    region: one.region === other.region ? one.region : undefined,
    recent: one.recent && other.recent ? lastAdds(one.recent, other.recent) : (one.recent ?? other.recent),
  };
}

/**
 * Returns the session after a write that failed, and whose read could not honor `before`. A failure cannot report `tokenAhead`, so
 * the session keeps what it had seen, and the next response reports it. The failed write remains pending (F14).
 *
 * A fingerprint stands for all that is forgotten, so that of `after` cannot remain. That of `before` remains within one region, where
 * a quorum read finds what `after` has on a quorum.
 */
export function seenStillAhead(before: SeenRow, after: SeenRow): SeenRow {
  const both: SeenRow = {
    ...mergeSeen(before, after),
    pending: after.pending.filter((each) => !isFingerprint(each)),
    forgotten: before.forgotten,
  };
  if (both.forgotten === 'nothing') return { ...both, forgotten: after.forgotten };
  const fingerprint = before.pending.find(isFingerprint);
  if (fingerprint === undefined || before.region !== after.region) return both;
  return { ...both, context: after.isOnQuorum ? before.context : both.context, pending: [fingerprint, ...both.pending] };
}

const FORMAT = 1;
const REGIONS_FORMAT = 2;
const ON_QUORUM = 1;
const HAS_REGION = 1;
const HAS_RECENT = 2;
const FORGOTTEN = ['nothing', 'on-quorum', 'anywhere'] as const;

/** Typical encoded size of an actor in a context: its id, and one interval of a few thousand writes. */
const ACTOR_BYTES = 14;

/** Returns whether `encodeSeen` wrote the bytes, judging by the first byte. */
export const isEncodedSeen = ([format]: Uint8Array): boolean => format === FORMAT || format === REGIONS_FORMAT;

export function encodeSeen({ context, isOnQuorum, hlc, pending, forgotten, region, recent }: SeenRow): Uint8Array {
  const fields = (region === undefined ? 0 : HAS_REGION) | (recent === undefined ? 0 : HAS_RECENT);
  // Preallocate to avoid growing the buffer: every reply contains a context, and contexts gain an actor with each restart.
  const writer = new ByteWriter(64 + ACTOR_BYTES * context.actorCount);
  writer.u8(fields === 0 ? FORMAT : REGIONS_FORMAT);
  writer.u8((isOnQuorum ? ON_QUORUM : 0) | (FORGOTTEN.indexOf(forgotten) << 1));
  writer.varint(hlc);
  context.encode(writer);
  writeDots(pending, writer);
  if (fields !== 0) writer.u8(fields);
  if (region !== undefined) writer.u32(region);
  if (recent !== undefined) writeDots(recent, writer);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a valid encoding */
export function decodeSeen(bytes: Uint8Array): SeenRow {
  return ByteReader.decode(bytes, (reader) => {
    const hasRegions = bytes[0] === REGIONS_FORMAT;
    reader.format('session', hasRegions ? REGIONS_FORMAT : FORMAT);
    const flags = reader.u8();
    const forgotten = FORGOTTEN[flags >> 1];
    if (forgotten === undefined) throw reader.corrupt('unknown flags in the session state');
    const hlc = reader.varint();
    const context = CausalContext.decode(reader);
    const seen = { context, isOnQuorum: (flags & ON_QUORUM) === ON_QUORUM, hlc, pending: readDots(reader), forgotten };
    if (!hasRegions) return seen;
    const fields = reader.u8();
    if (fields === 0 || fields > (HAS_REGION | HAS_RECENT)) throw reader.corrupt('unknown flags in the session state');
    const region = fields & HAS_REGION ? reader.u32() : undefined;
    return { ...seen, region, recent: fields & HAS_RECENT ? readDots(reader) : undefined };
  });
}

function writeDots(dots: readonly PendingDot[], writer: ByteWriter): void {
  writer.list(dots, ({ item, dot }) => {
    writer.string(item);
    encodeDot(dot, writer);
  });
}

const readDots = (reader: ByteReader): PendingDot[] => reader.list(() => ({ item: reader.string(), dot: decodeDot(reader) }));
