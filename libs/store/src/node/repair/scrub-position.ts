/** The scrubber's progress. It is stored on disk so that a week-long pass can resume after a restart. */
import { ByteReader } from '../../core/codec/byte-reader.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import { nodeKey } from '../../core/row/row-keys.js';

export interface ScrubPosition {
  readonly beganAtMs: number;
  readonly passes: number;
  readonly phase: ScrubPhase;
  readonly key: Uint8Array;
  readonly leaf: number;
}

/** The phases of a pass, in order. `done` lasts until the next pass is due. */
export const SCRUB_PHASES = ['records', 'tree', 'files', 'done'] as const;
export type ScrubPhase = (typeof SCRUB_PHASES)[number];

export const SCRUB_POSITION_KEY = nodeKey('scrub');
const FORMAT = 1;

export function encodeScrubPosition({ beganAtMs, passes, phase, key, leaf }: ScrubPosition): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(FORMAT);
  writer.varint(beganAtMs);
  writer.varint(passes);
  writer.u8(SCRUB_PHASES.indexOf(phase));
  writer.bytes(key);
  writer.varint(leaf);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function decodeScrubPosition(bytes: Uint8Array): ScrubPosition {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('scrub position', FORMAT);
    const [beganAtMs, passes] = [reader.varint(), reader.varint()];
    return { beganAtMs, passes, phase: reader.oneOf(SCRUB_PHASES), key: new Uint8Array(reader.bytes()), leaf: reader.varint() };
  });
}
