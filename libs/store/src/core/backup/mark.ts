/**
 * A mark is a record that every node writes to its own log to define a restore point. Clocks may be off by an hour, so timestamps
 * alone cannot order events. A mark gives two guarantees:
 *
 * - A write acknowledged before the mark was sent precedes the mark in the log of every replica that acknowledged it.
 * - A write started after all nodes had the mark follows the mark in every log.
 *
 * Concurrent writes may fall on either side.
 *
 * The batch that writes the record also deletes it, so a mark exists only in the log. Checkpoints, the scrubber and older
 * releases never see it.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { unseal, type Mutation, type WriteBatch } from '../codec/log-record.js';
import { nodeKey } from '../row/row-keys.js';

export interface Mark {
  /** A unique ASCII string. */
  readonly id: string;
  /** The sender's wall time, in ms since 1970. Used only to choose a restore point. */
  readonly sentAtMs: number;
}

const MARK_KEY = nodeKey('n\0mark');
const MARK_FORMAT = 1;

export function markBatch({ id, sentAtMs }: Mark): WriteBatch {
  const writer = new ByteWriter();
  writer.u8(MARK_FORMAT);
  writer.string(id);
  writer.varint(sentAtMs);
  return [
    { key: MARK_KEY, value: writer.finish() },
    { key: MARK_KEY, value: null },
  ];
}

/** Decodes a sealed log mutation as a mark, or returns null if it is not one. May throw STORE_RECORD_CORRUPT. */
export function markIn({ key, value }: Mutation): Mark | null {
  if (value === null || Buffer.compare(key, MARK_KEY) !== 0) return null;
  return ByteReader.decode(unseal(key, value) ?? new Uint8Array(0), (reader) => {
    reader.format('mark', MARK_FORMAT);
    return { id: reader.string(), sentAtMs: reader.varint() };
  });
}
