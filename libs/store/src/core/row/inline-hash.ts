/**
 * Computes the hash of a single-record row's versions from its stored bytes. A version is hashed in the encoding of its delta
 * (delta.ts). The record holds the same fields in the same encoding (inline-items.ts, item-record.ts), so they are copied into
 * place instead of being decoded and encoded again. A restore does this for every inline item.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { sipHashWords } from '../codec/sip-hash.js';
import { CELL, CREATION, decodeCreation, decodeDot, decodeDots, decodeFields, DELTA_FORMAT, PLACE, UPDATE } from './delta.js';
import { HAS_SUPERSEDED, IS_CREATION, IS_PLACE, IS_PUT_LAST, IS_UPDATE, readFlags } from './item-record.js';
import { lastPosition } from './position.js';

/** Room for the fields of a delta that the record omits. */
const OMITTED_BYTES = 64;
const words = new Uint32Array(4);

/**
 * Returns the `versionsHash` and `itemCount` fields of the row's header.
 * @param items see `InlineItems.bytes`
 * @throws TriptychError STORE_RECORD_CORRUPT
 */
export function hashInlineItems(
  key: Uint8Array,
  table: string,
  row: string,
  items: Uint8Array,
): { versionsHash: Uint8Array; itemCount: number } {
  const whole = new ByteReader(items);
  const itemsBytes = whole.varint();
  const reader = new ByteReader(items, whole.offset, whole.offset + itemsBytes);
  whole.skip(itemsBytes);
  const values: (Uint8Array | null)[] = [];
  while (whole.remaining > 0) {
    const length = whole.varint();
    const writer = length === 0 ? null : new ByteWriter(length + 8);
    writer?.bytes(whole.fixed(length - 1));
    values.push(writer?.finish() ?? null);
  }
  const names = new ByteWriter();
  names.string(table);
  names.string(row);
  const delta = Buffer.allocUnsafe(names.length + items.length + OMITTED_BYTES);
  delta.set(names.finish());
  let at = 0;
  const copy = (start: number, end = reader.offset): void => {
    for (let i = start; i < end; i++) delta[at++] = items[i]!;
  };
  const sum = new Uint32Array(4);
  let itemCount = 0;
  while (reader.remaining > 0) {
    const nameStart = reader.offset;
    skipText(reader, items);
    const nameEnd = reader.offset;
    const entryEnd = reader.varint() + reader.offset;
    const valueNumbers = reader.list(() => reader.varint());
    let cellCount = 0;
    for (let left = reader.varint(); left > 0; left--) {
      const flags = readFlags(reader);
      const kind =
        (flags & IS_UPDATE) !== 0 ? UPDATE : (flags & IS_PLACE) !== 0 ? PLACE : (flags & IS_CREATION) !== 0 ? CREATION : CELL;
      at = names.length;
      delta[at++] = DELTA_FORMAT;
      delta[at++] = kind;
      copy(nameStart, nameEnd);
      let start = reader.offset;
      const dot = decodeDot(reader);
      const hlc = reader.varint();
      if ((flags & HAS_SUPERSEDED) !== 0) decodeDots(reader);
      copy(start);
      if ((flags & HAS_SUPERSEDED) === 0) delta[at++] = 0;
      start = reader.offset;
      if (kind === UPDATE) decodeFields(reader);
      else if ((flags & IS_PUT_LAST) === 0) skipText(reader, items);
      else {
        const position = lastPosition(hlc, dot);
        delta[at++] = position.length;
        for (let i = 0; i < position.length; i++) delta[at++] = position.charCodeAt(i);
      }
      if (kind === PLACE) decodeDots(reader);
      if (kind === CREATION) decodeCreation(reader);
      copy(start);
      if (kind === CELL || kind === CREATION) {
        const value = values[valueNumbers[cellCount++] ?? values.length];
        if (!value) throw reader.corrupt('an item refers to a missing value');
        delta.set(value, at);
        at += value.length;
      }
      sipHashWords(key, delta, words, 0, at);
      for (let i = 0; i < words.length; i++) sum[i]! ^= words[i]!;
    }
    if (reader.offset !== entryEnd) throw reader.corrupt('an item has the wrong length');
    if (cellCount > 0) itemCount++;
  }
  const versionsHash = new Uint8Array(16);
  for (let i = 0; i < versionsHash.length; i++) versionsHash[i] = sum[i >> 2]! >>> (8 * (i & 3));
  return { versionsHash, itemCount };
}

/** Skips a string, and decodes it only if it is not ASCII, to check that it is well-formed. */
function skipText(reader: ByteReader, bytes: Uint8Array): void {
  const start = reader.offset;
  reader.skip(reader.varint());
  let bits = 0;
  for (let i = start; i < reader.offset; i++) bits |= bytes[i]!;
  if (bits >= 0x80) new ByteReader(bytes, start).string();
}
