/**
 * The state from which any gateway resumes a batch or a clear. Tokens never expire, so a new layout needs a new format number.
 * Layout: format, the fallback level or an empty string, the basis, a count, the batch.
 */
import { CONSISTENCY_LEVELS, type ConsistencyLevel } from '@app/contracts';
import { ByteReader, ByteWriter, decodeSeen, encodeSeen, type SeenRow } from '@app/store';

export interface BatchState {
  /** The session after the read with which the first attempt began. */
  readonly basis: SeenRow;
  /** Set if that read used the fallback level. A retry does not repeat the read, so the retry reports the fallback too. */
  readonly readAtFallback: ConsistencyLevel | undefined;
  /** For a clear, the number of items in the basis. */
  readonly itemCount: number;
  /** For a batch, the output of `encodeBatch`. */
  readonly batch: Uint8Array;
}

const FORMAT = 1;

export function encodeBatchState({ basis, readAtFallback, itemCount, batch }: BatchState): Uint8Array {
  const writer = new ByteWriter(256 + batch.length);
  writer.u8(FORMAT);
  writer.string(readAtFallback ?? '');
  writer.bytes(encodeSeen(basis));
  writer.varint(itemCount);
  writer.bytes(batch);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function decodeBatchState(bytes: Uint8Array): BatchState {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('batch state', FORMAT);
    const level = reader.string();
    const readAtFallback = CONSISTENCY_LEVELS.find((known) => known === level);
    return { readAtFallback, basis: decodeSeen(reader.bytes()), itemCount: reader.varint(), batch: reader.bytes() };
  });
}
