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
  const values = new Map<string, { readonly index: number; readonly value: Uint8Array }>();
  let nameBytes = 0;
  let positionBytes = 0;
  let valueBytes = 0;
  const whichValue = items.map(({ item, position, value }) => {
    nameBytes += item.length;
    positionBytes += position.length;
    const text = latin1Of(value);
    let known = values.get(text);
    if (known === undefined) {
      values.set(text, (known = { index: values.size, value }));
      valueBytes += 4 + value.length;
    }
    return known.index;
  });
  const bytes = Buffer.allocUnsafeSlow(HEAD_BYTES + items.length * ITEM_BYTES + nameBytes + positionBytes + valueBytes);
  const numbers = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  numbers.setUint32(0, items.length, true);
  numbers.setUint32(4, nameBytes, true);
  numbers.setUint32(8, positionBytes, true);
  let names = '';
  let positions = '';
  let at = HEAD_BYTES;
  items.forEach(({ item, position, writtenAtMs }, index) => {
    numbers.setFloat64(at, writtenAtMs, true);
    numbers.setUint16(at + 8, item.length, true);
    numbers.setUint16(at + 10, position.length, true);
    numbers.setUint32(at + 12, whichValue[index]!, true);
    at += ITEM_BYTES;
    names += item;
    positions += position;
  });
  at += bytes.write(names + positions, at, 'latin1');
  for (const { value } of values.values()) {
    numbers.setUint32(at, value.length, true);
    bytes.set(value, at + 4);
    at += 4 + value.length;
  }
  return bytes;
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
    for (let at = valuesAt; at < bytes.length; ) {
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
      const item = nameEnd - nameAt > COPIED_MAX_LENGTH ? latin1Of(bytes, nameAt, nameEnd) : texts.slice(nameAt - namesAt, nameEnd - namesAt);
      items.push({ item, position: texts.slice(positionAt - namesAt, positionEnd - namesAt), value, writtenAtMs: numbers.getFloat64(at, true) });
      nameAt = nameEnd;
      positionAt = positionEnd;
    }
    return items;
  } catch (cause) {
    throw new TriptychError('WIRE_PROTOCOL', 'a node sent a malformed page of items', {}, { cause });
  }
}
