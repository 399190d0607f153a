/**
 * The encoding of an item's record (its live versions) and of its entry in the order index.
 *
 * A record omits what can be derived. The item's name is in the key, and most versions were appended to the list, so their
 * position follows from their hlc and dot. Format 1 records, which hold whole deltas, are still readable, and are upgraded when
 * their item next changes.
 */
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { knob } from '../knob.js';
import type { ShownItem } from './causal-map.js';
import {
  decodeCreation,
  decodeDelta,
  decodeDot,
  decodeDots,
  decodeFields,
  encodeCreation,
  encodeDot,
  encodeDots,
  encodeFields,
  type LiveDelta,
} from './delta.js';
import { isLastPosition, lastPosition } from './position.js';

const ITEM_FORMAT = 2;
const WHOLE_DELTAS = 1;
export const IS_PLACE = 1;
export const HAS_SUPERSEDED = 2;
export const IS_PUT_LAST = 4;
export const IS_UPDATE = 8;
export const IS_CREATION = 16;
const FACET_FLAGS = { cell: 0, place: IS_PLACE, update: IS_UPDATE };

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function readFlags(reader: ByteReader): number {
  const flags = reader.u8();
  if ((flags & ~HAS_SUPERSEDED) > IS_UPDATE && (flags & ~(HAS_SUPERSEDED | IS_PUT_LAST)) !== IS_CREATION)
    throw reader.corrupt(`unknown version flags ${flags}`);
  return flags;
}

export function encodeItem(versions: readonly LiveDelta[]): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(ITEM_FORMAT);
  encodeVersions(versions, writer, (value) => writer.bytes(value));
  return writer.finish();
}

/** Encodes versions without the item's name. `writeValue` writes the value of each cell. */
export function encodeVersions(
  versions: readonly LiveDelta[],
  writer: ByteWriter,
  writeValue: (value: Uint8Array) => void,
): void {
  writer.varint(versions.length);
  for (const { dot, hlc, supersedes, version } of versions) {
    const isPutLast = version.facet !== 'update' && isLastPosition(version.position, hlc, dot);
    const creation = version.facet === 'cell' ? version.creation : undefined;
    const kind = creation ? IS_CREATION : FACET_FLAGS[version.facet];
    writer.u8(kind | (supersedes.length > 0 ? HAS_SUPERSEDED : 0) | (isPutLast ? IS_PUT_LAST : 0));
    encodeDot(dot, writer);
    writer.varint(hlc);
    if (supersedes.length > 0) encodeDots(supersedes, writer);
    if (version.facet === 'update') {
      encodeFields(version.fields, writer);
      continue;
    }
    if (!isPutLast) writer.string(version.position);
    if (creation) encodeCreation(creation, writer);
    if (version.facet === 'cell') writeValue(version.value);
    else encodeDots(version.bases, writer);
  }
}

/** Decodes an item's record. `item` is the name from the record's key. May throw STORE_RECORD_CORRUPT. */
export function decodeItem(bytes: Uint8Array, item: string): readonly LiveDelta[] {
  return ByteReader.decode(bytes, (reader) => {
    const format = reader.format('item record', ITEM_FORMAT, WHOLE_DELTAS);
    return format === WHOLE_DELTAS ? reader.list(() => decodeWhole(reader)) : decodeVersions(reader, item, () => reader.bytes());
  });
}

/** The inverse of `encodeVersions`. `readValue` returns a view of each cell's value. May throw STORE_RECORD_CORRUPT. */
export function decodeVersions(reader: ByteReader, item: string, readValue: () => Uint8Array): readonly LiveDelta[] {
  return reader.list(() => decodeVersion(reader, item, readValue));
}

function decodeWhole(reader: ByteReader): LiveDelta {
  const delta = decodeDelta(reader.bytes());
  if (delta.version === null) throw reader.corrupt('an item record contains a removal');
  return delta as LiveDelta;
}

function decodeVersion(reader: ByteReader, item: string, readValue: () => Uint8Array): LiveDelta {
  const flags = readFlags(reader);
  const dot = decodeDot(reader);
  const hlc = reader.varint();
  const supersedes = (flags & HAS_SUPERSEDED) === 0 ? [] : decodeDots(reader);
  if ((flags & IS_UPDATE) !== 0)
    return { item, dot, hlc, supersedes, version: { facet: 'update', fields: decodeFields(reader) } };
  const position = (flags & IS_PUT_LAST) === 0 ? reader.string() : lastPosition(hlc, dot);
  if ((flags & IS_CREATION) !== 0)
    return {
      item,
      dot,
      hlc,
      supersedes,
      version: { facet: 'cell', position, creation: decodeCreation(reader), value: readValue() },
    };
  return (flags & IS_PLACE) === 0
    ? { item, dot, hlc, supersedes, version: { facet: 'cell', position, value: readValue() } }
    : { item, dot, hlc, supersedes, version: { facet: 'place', position, bases: decodeDots(reader) } };
}

const ENTRY_FORMAT = 1;
/** Values up to this size are duplicated in the order index, so that reading a page is one scan without lookups. */
const INLINE_VALUE_BYTES = 256;

/** The item data needed for a page. `value` is null if it is too large for the index and must be read from the item's record. */
export interface OrderEntry {
  readonly hlc: number;
  readonly value: Uint8Array | null;
}

export function encodeOrderEntry({ value, hlc }: ShownItem): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(ENTRY_FORMAT);
  writer.varint(hlc);
  if (value.length <= knob(INLINE_VALUE_BYTES)) {
    writer.u8(1);
    writer.bytes(value);
  } else writer.u8(0);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function decodeOrderEntry(bytes: Uint8Array): OrderEntry {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('order entry', ENTRY_FORMAT);
    return { hlc: reader.varint(), value: reader.u8() === 1 ? reader.copied(reader.varint()) : null };
  });
}
