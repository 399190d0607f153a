/**
 * The storage format of a hint. When a replica does not acknowledge a delta, the sending node keeps the delta as a hint, to
 * deliver later.
 *
 *     0 'hint' 0 target 0 hlc (8 bytes) actor (8 bytes) counter (8 bytes)   ->   format, table, row, delta
 *
 * Hints sort by timestamp, and a second hint for the same operation and target overwrites the first. The combination of timestamp
 * and dot is unique across rows, because an actor's clock never repeats a reading.
 *
 * The exception is a write that sets a value. Its timestamp is derived from the timestamp of the value that it replaces, so hints
 * for two rows can get the same key. The second hint is then dropped (hint-queue.ts).
 */
import type { NodeId, RowKey } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import type { Delta } from '../row/delta.js';
import { nodeKey } from '../row/row-keys.js';

const HINT_FORMAT = 1;
const ORDER_BYTES = 24;
const PREFIX = 'hint\0';
const PREFIX_BYTES = 1 + PREFIX.length;

export interface Hint {
  readonly key: RowKey;
  readonly delta: Uint8Array;
}

export function hintKey(target: NodeId, delta: Delta): Uint8Array {
  const writer = new ByteWriter();
  writer.fixed(nodeKey(`${PREFIX}${target}\0`));
  writer.u64(BigInt(delta.hlc));
  writer.hex(delta.dot.actor);
  writer.u64(BigInt(delta.dot.counter));
  return writer.finish();
}

export const targetOf = (key: Uint8Array): NodeId =>
  Buffer.from(key.subarray(PREFIX_BYTES, key.length - ORDER_BYTES - 1)).toString('latin1') as NodeId;

export const hlcOf = (key: Uint8Array): number => Number(Buffer.from(key).readBigUInt64BE(key.length - ORDER_BYTES));

/** Returns the key range of the hints for `target` (null for all targets), starting after the key `after` if given. */
export function hintRange(target: NodeId | null, after: Uint8Array | null): { start: Uint8Array; end: Uint8Array } {
  const prefix = target === null ? 'hint' : `${PREFIX}${target}`;
  return {
    start: after === null ? nodeKey(`${prefix}\0`) : Buffer.concat([after, Buffer.from([0])]),
    end: nodeKey(`${prefix}\x01`),
  };
}

export function encodeHint({ key, delta }: Hint): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(HINT_FORMAT);
  writer.string(key.table);
  writer.string(key.row);
  writer.bytes(delta);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a hint of a known format */
export function decodeHint(bytes: Uint8Array): Hint {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('hint', HINT_FORMAT);
    return { key: { table: reader.string(), row: reader.string() }, delta: reader.bytes() };
  });
}
