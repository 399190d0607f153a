/**
 * The conditional writes of a row form a sequence of decrees, and Paxos decides the one delta of each (node/conditions/README.md).
 *
 * A decree is named by a dot that no operation has. The chosen delta supersedes that dot, so the row's void set records which decrees
 * are over, in one interval for each lane. That record reaches every replica together with the delta, and needs no other storage.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { type ActorId, DECREE_PREFIX, type Dot } from '../causality/dot.js';
import { hasSeen, type RowKnowledge } from '../row/causal-map.js';
import { decodeDot, encodeDot, type Delta } from '../row/delta.js';

/** More lanes would let more items of a row be written at once, but each lane that is used adds about 12 bytes to its row. */
const LANES = 8;
/** Differs from the first byte of a delta, so that a COMMIT of 0.4.0 rejects a proposal. */
const PROPOSAL_FORMAT = 3;

/** A vote holds its delta in one record. */
export const PROPOSAL_MAX_BYTES = 256 * 1024;

export const isDecree = ({ actor }: Dot): boolean => actor.startsWith(DECREE_PREFIX);

/** The items of a lane share its decrees. Every release must assign an item to the same lane. */
export function laneOf(item: string): number {
  let sum = 0;
  for (let at = 0; at < item.length; at++) sum += item.charCodeAt(at);
  return sum % LANES;
}

/** Each region has its own decrees. */
export const decreeActorOf = (item: string, regionTag: number): ActorId =>
  `${DECREE_PREFIX}${laneOf(item)}${regionTag.toString(16).padStart(8, '0')}` as ActorId;

/** Returns the first decree that the row lacks. A later decree may have arrived before it, so the highest one would not do (F51). */
export function nextDecree(row: RowKnowledge, actor: ActorId): Dot {
  let counter = row.voided.contiguous(actor) + 1;
  while (hasSeen(row, { actor, counter })) counter++;
  return { actor, counter };
}

/** Returns a chosen delta as it enters the row. */
export const endingDecree = ({ item, dot, hlc, supersedes, version }: Delta, decree: Dot): Delta => ({
  item,
  dot,
  hlc,
  supersedes: [...supersedes, decree],
  version,
});

/** What PREPARE returns for a conditional write, in place of the delta. */
export interface DecreeProposal {
  readonly decree: Dot;
  readonly delta: Uint8Array;
}

export const isProposal = (bytes: Uint8Array): boolean => bytes[0] === PROPOSAL_FORMAT;

export function encodeProposal({ decree, delta }: DecreeProposal): Uint8Array {
  const writer = new ByteWriter(32 + delta.length);
  writer.u8(PROPOSAL_FORMAT);
  encodeDot(decree, writer);
  writer.bytes(delta);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export const decodeProposal = (bytes: Uint8Array): DecreeProposal =>
  ByteReader.decode(bytes, (reader) => {
    reader.format('proposal', PROPOSAL_FORMAT);
    return { decree: decodeDot(reader), delta: reader.bytes() };
  });
