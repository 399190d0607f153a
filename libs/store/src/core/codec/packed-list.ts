/**
 * Binary encoding of a page of items, at about a tenth of the CPU cost of msgpack. A page is encoded once, and the result is
 * reused for as long as the node caches the page (first-page-cache.ts). All numbers are little-endian.
 *
 *     item count u32   total length of names u32   total length of positions u32
 *     for each item: writtenAtMs f64   name length u16   position length u16   value index u32
 *     all names concatenated, then all positions, in ASCII
 *     for each distinct value: length u32, bytes
 *
 * Values are deduplicated because they often repeat: many hold only a few attributes. Decoded items with equal
 * values share the same bytes.
 */
import type { Item } from '@app/contracts';
import { TriptychError } from '@app/contracts';
import { bufferViewOf, latin1Of } from './byte-views.js';

const HEAD_BYTES = 12;
const ITEM_BYTES = 16;
/**
 * V8 copies substrings up to this length. A longer substring would keep its parent string in memory, which matters because item
 * names are cached.
 */
const COPIED_MAX_LENGTH = 12;

const packed = new WeakMap<readonly Item[], Uint8Array>();

export function packItems(items: readonly Item[]): Uint8Array {
  let bytes = packed.get(items);
  if (bytes === undefined) packed.set(items, (bytes = bytesOf(items)));
  return bytes;
}

function bytesOf(items: readonly Item[]): Uint8Array {
  const values = new DistinctValues();
  const whichValue: number[] = [];
  let nameBytes = 0;
  let positionBytes = 0;
  for (const { item, position, value } of items) {
    nameBytes += item.length;
    positionBytes += position.length;
    whichValue.push(values.indexOf(value));
  }
  let nameAt = HEAD_BYTES + items.length * ITEM_BYTES;
  let positionAt = nameAt + nameBytes;
  let valueAt = positionAt + positionBytes;
  const bytes = Buffer.allocUnsafeSlow(valueAt + 4 * values.all.length + values.byteCount);
  const numbers = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  numbers.setUint32(0, items.length, true);
  numbers.setUint32(4, nameBytes, true);
  numbers.setUint32(8, positionBytes, true);
  for (let index = 0, at = HEAD_BYTES; index < items.length; index++, at += ITEM_BYTES) {
    const { item, position, writtenAtMs } = items[index]!;
    numbers.setFloat64(at, writtenAtMs, true);
    numbers.setUint16(at + 8, item.length, true);
    numbers.setUint16(at + 10, position.length, true);
    numbers.setUint32(at + 12, whichValue[index]!, true);
    nameAt = writeAscii(bytes, nameAt, item);
    positionAt = writeAscii(bytes, positionAt, position);
  }
  for (const value of values.all) {
    numbers.setUint32(valueAt, value.length, true);
    bytes.set(value, valueAt + 4);
    valueAt += 4 + value.length;
  }
  return bytes;
}

/** Returns the offset after the text. */
function writeAscii(into: Uint8Array, at: number, text: string): number {
  for (let i = 0; i < text.length; i++) into[at + i] = text.charCodeAt(i);
  return at + text.length;
}

/** Assigns indexes to the distinct values of a page, in order of first appearance. */
class DistinctValues {
  readonly all: Uint8Array[] = [];
  byteCount = 0;
  readonly #indexes = new Map<string, number>();
  /**
   * The previous value, for a fast path. Neighbouring items usually have equal values, and in a small row equal values are the
   * same object.
   */
  #last: Uint8Array | null = null;
  #lastIndex = 0;

  indexOf(value: Uint8Array): number {
    if (value === this.#last) return this.#lastIndex;
    const text = latin1Of(value);
    let index = this.#indexes.get(text);
    if (index === undefined) {
      this.#indexes.set(text, (index = this.all.push(value) - 1));
      this.byteCount += value.length;
    }
    this.#last = value;
    return (this.#lastIndex = index);
  }
}

/** @throws TriptychError WIRE_PROTOCOL if the bytes are malformed */
export function unpackItems(bytes: Uint8Array): Item[] {
  const numbers = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  try {
    const count = numbers.getUint32(0, true);
    const namesAt = HEAD_BYTES + count * ITEM_BYTES;
    const positionsAt = namesAt + numbers.getUint32(4, true);
    const valuesAt = positionsAt + numbers.getUint32(8, true);
    if (valuesAt > bytes.length) throw new RangeError('the names are truncated');
    const texts = latin1Of(bytes, namesAt, valuesAt);
    const values: Uint8Array[] = [];
    for (let at = valuesAt; at < bytes.length;) {
      const start = at + 4;
      at = start + numbers.getUint32(at, true);
      if (at > bytes.length) throw new RangeError('a value is truncated');
      values.push(bufferViewOf(bytes, start, at - start));
    }
    const items: Item[] = [];
    let nameAt = namesAt;
    let positionAt = positionsAt;
    for (let at = HEAD_BYTES; at < namesAt; at += ITEM_BYTES) {
      const nameEnd = nameAt + numbers.getUint16(at + 8, true);
      const positionEnd = positionAt + numbers.getUint16(at + 10, true);
      const value = values[numbers.getUint32(at + 12, true)];
      if (value === undefined || nameEnd > positionsAt || positionEnd > valuesAt) throw new RangeError('an item is truncated');
      const item =
        nameEnd - nameAt > COPIED_MAX_LENGTH
          ? latin1Of(bytes, nameAt, nameEnd)
          : texts.slice(nameAt - namesAt, nameEnd - namesAt);
      items.push({
        item,
        position: texts.slice(positionAt - namesAt, positionEnd - namesAt),
        value,
        writtenAtMs: numbers.getFloat64(at, true),
      });
      nameAt = nameEnd;
      positionAt = positionEnd;
    }
    return items;
  } catch (cause) {
    throw new TriptychError('WIRE_PROTOCOL', 'a node sent a malformed page of items', {}, { cause });
  }
}
