/**
 * Identifies a node's data directory and log position. Both the node and its witnesses (a few peers, see witnesses.ts) record
 * this claim.
 *
 * If a node's disk is lost or replaced by an old copy, the node continues with a new directory id and a higher generation. The
 * new generation outranks the position that the witnesses recorded for the previous directory, so that position triggers only one
 * rebuild. An even older disk has a lower generation, so it is still detected.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';

export interface DirectoryClaim {
  /** 1 for a node's first directory. */
  readonly generation: number;
  /** 16 hex digits, random for each new directory. */
  readonly id: string;
  readonly lsn: number;
}

/**
 * In state `unborn`, peers may not know the directory yet. In state `opening`, the node has started at `lsn`, and peers have not
 * yet confirmed that this position is current.
 */
export interface DirectoryRecord extends DirectoryClaim {
  readonly state: 'unborn' | 'opening' | 'confirmed';
}

export const DIRECTORY_ID_BYTES = 8;
const FORMAT = 1;
const STATES = ['unborn', 'opening', 'confirmed'] as const;

export function encodeDirectory({ generation, id, lsn, state }: DirectoryRecord): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(FORMAT);
  writer.varint(generation);
  writer.hex(id);
  writer.varint(lsn);
  writer.u8(STATES.indexOf(state));
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function decodeDirectory(bytes: Uint8Array): DirectoryRecord {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('directory record', FORMAT);
    return { generation: reader.varint(), id: reader.hex(DIRECTORY_ID_BYTES), lsn: reader.varint(), state: reader.oneOf(STATES) };
  });
}

export const supersedes = (claim: DirectoryClaim, witnessed: DirectoryClaim): boolean =>
  claim.generation > witnessed.generation || (claim.id === witnessed.id && claim.lsn > witnessed.lsn);

/** Returns true if the node's claim is behind what a witness saw. The node's disk is then old or was lost. */
export const isBehind = (claim: DirectoryClaim, witnessed: DirectoryClaim): boolean =>
  witnessed.id === claim.id ? witnessed.lsn > claim.lsn : witnessed.generation >= claim.generation;
