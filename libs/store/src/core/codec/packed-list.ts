/**
 * The binary encoding of a page of items. Each is encoded once and reused for as long as the node caches it (first-page-cache.ts).
 * msgpack took about ten times the CPU time.
 *
 *     count u32   length of all names u32   of all positions u32            little-endian, as all numbers here
 *     for each item   writtenAtMs f64   lengths of name, position u16   index of its value u32
 *     all names, one after another, then all positions, ASCII
 *     the distinct values: length u32, bytes
 *
 * Values repeat, since a favorite's value is only its device and genre. Decoded items with the same value share its bytes.
 */
import type { Item } from '@app/contracts';
import { TriptychError } from '@app/contracts';
import { bufferViewOf, latin1Of } from './byte-views.js';

const HEAD_BYTES = 12;
const ITEM_BYTES = 16;
/** V8 copies a substring of up to this length. A longer one keeps the whole string in memory, and names end up in caches. */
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

/** @returns where it ends */
function writeAscii(into: Uint8Array, at: number, text: string): number {
  for (let i = 0; i < text.length; i++) into[at + i] = text.charCodeAt(i);
  return at + text.length;
}

/** Numbers the values of a page in the order in which they first appear. */
class DistinctValues {
  readonly all: Uint8Array[] = [];
  byteCount = 0;
  readonly #indexes = new Map<string, number>();
  /** The items of a small row share the bytes of equal values, and neighbours usually have the same. */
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

/** @throws TriptychError WIRE_PROTOCOL on bytes that `packItems` did not make */
export function unpackItems(bytes: Uint8Array): Item[] {
  const numbers = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  try {
    const count = numbers.getUint32(0, true);
    const namesAt = HEAD_BYTES + count * ITEM_BYTES;
    const positionsAt = namesAt + numbers.getUint32(4, true);
    const valuesAt = positionsAt + numbers.getUint32(8, true);
    if (valuesAt > bytes.length) throw new RangeError('the names are cut short');
    const texts = latin1Of(bytes, namesAt, valuesAt);
    const values: Uint8Array[] = [];
    for (let at = valuesAt; at < bytes.length;) {
      const start = at + 4;
      at = start + numbers.getUint32(at, true);
      if (at > bytes.length) throw new RangeError('a value is cut short');
      values.push(bufferViewOf(bytes, start, at - start));
    }
    const items: Item[] = [];
    let nameAt = namesAt;
    let positionAt = positionsAt;
    for (let at = HEAD_BYTES; at < namesAt; at += ITEM_BYTES) {
      const nameEnd = nameAt + numbers.getUint16(at + 8, true);
      const positionEnd = positionAt + numbers.getUint16(at + 10, true);
      const value = values[numbers.getUint32(at + 12, true)];
      if (value === undefined || nameEnd > positionsAt || positionEnd > valuesAt) throw new RangeError('an item is cut short');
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
