/**
 * Identifies a node's data directory and log position, as recorded by the node itself and by its witnesses.
 *
 * A node whose disk was lost or replaced by an old copy continues with a new directory id and a higher generation. The witnessed
 * position of the previous directory therefore triggers a rebuild only once, and an even older disk is still detected.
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

/** `unborn`: peers may not know the directory yet. `opening`: a run started at `lsn`, and peers have not confirmed it yet. */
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

/** Returns true if a witness has seen the node further ahead than it claims, which means that its disk is old or was lost. */
export const isBehind = (claim: DirectoryClaim, witnessed: DirectoryClaim): boolean =>
  witnessed.id === claim.id ? witnessed.lsn > claim.lsn : witnessed.generation >= claim.generation;
