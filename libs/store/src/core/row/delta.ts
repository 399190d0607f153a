/**
 * A delta is a complete, immutable description of one operation on one item of a row. Replicas converge no matter in what order
 * or how often they apply deltas. A live version is stored as its whole delta, including the dots that it supersedes. Without
 * those dots, an older version could reappear beside the live one (row model, F7).
 *
 * An item has three parts, called facets. Its **cell** holds the value, and alone determines whether the item is in the row. Its
 * **place** is its position in the list (F13). Its **update** holds the fields that have changed since the cell was written (F26).
 */
import type { FieldChange } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import type { ActorId, Dot } from '../causality/dot.js';

export interface Delta {
  readonly item: string;
  readonly dot: Dot;
  /** Hybrid logical clock timestamp. It resolves concurrent values, but never determines whether an item is in the row. */
  readonly hlc: number;
  /** The dots of the versions that this operation replaces. They belong to the same item. */
  readonly supersedes: readonly Dot[];
  /** Null for a removal. */
  readonly version: Version | null;
}

export type Version = CellVersion | PlaceVersion | UpdateVersion;

export interface CellVersion {
  readonly facet: 'cell';
  /** The item's position until it is moved. */
  readonly position: string;
  readonly value: Uint8Array;
  /** Set if an upsert wrote the cell. `value` then holds only the defaults (F32). */
  readonly creation?: Creation;
}

export interface Creation {
  readonly fields: readonly FieldChange[];
  /** The pending writes and markers (seen-batch.ts) that the upsert comes after, and the cell that it found, if any (F34). */
  readonly follows: readonly Dot[];
  /** The earlier fields of the item that a refresh found, if it had any (F37). */
  readonly carried?: readonly Field[];
}

export interface PlaceVersion {
  readonly facet: 'place';
  readonly position: string;
  /** The cell versions that the move observed. */
  readonly bases: readonly Dot[];
}

export interface UpdateVersion {
  readonly facet: 'update';
  readonly fields: readonly Field[];
}

/** `dot` and `hlc` are those of the update that changed the field. */
export interface Field extends FieldChange {
  readonly dot: Dot;
  readonly hlc: number;
  /** The cell that the update observed, followed by any pending writes that the field also applies to. */
  readonly bases: readonly Dot[];
}

export type CellDelta = Delta & { readonly version: CellVersion };
export type CreationDelta = CellDelta & { readonly version: { readonly creation: Creation } };
export type PlaceDelta = Delta & { readonly version: PlaceVersion };
export type UpdateDelta = Delta & { readonly version: UpdateVersion };
export type LiveDelta = CellDelta | PlaceDelta | UpdateDelta;

export const isCell = (delta: Delta): delta is CellDelta => delta.version?.facet === 'cell';
export const isCreation = (delta: Delta): delta is CreationDelta =>
  delta.version?.facet === 'cell' && delta.version.creation !== undefined;
export const isPlace = (delta: Delta): delta is PlaceDelta => delta.version?.facet === 'place';
export const isUpdate = (delta: Delta): delta is UpdateDelta => delta.version?.facet === 'update';
/** Whether the delta is an update or a creation. */
export const hasFields = ({ version }: Delta): boolean =>
  version?.facet === 'cell' ? version.creation !== undefined : version?.facet === 'update';

export const DELTA_FORMAT = 1;
const REMOVAL = 0;
export const CELL = 1;
export const PLACE = 2;
/** Written only once the cluster has activated UPDATES_FEATURE. */
export const UPDATE = 3;
/** Written only once the cluster has activated UPSERTS_FEATURE. */
export const CREATION = 4;
const KINDS = { cell: CELL, place: PLACE, update: UPDATE };

/**
 * A delta that keeps the bytes from which it was decoded. The encoding is canonical, so these bytes can be reused instead of
 * encoding the delta again. They are a view of the input, so copy a delta that will be kept for long.
 */
class DecodedDelta implements Delta {
  readonly #bytes: Uint8Array;

  constructor(
    readonly item: string,
    readonly dot: Dot,
    readonly hlc: number,
    readonly supersedes: readonly Dot[],
    readonly version: Version | null,
    bytes: Uint8Array,
  ) {
    this.#bytes = bytes;
  }

  static bytesOf(delta: Delta): Uint8Array | undefined {
    return #bytes in delta ? delta.#bytes : undefined;
  }
}

/** Layout: format, kind, item, dot, hlc, superseded dots; then position, any creation and value; position and bases; or fields. */
export function encodeDelta(delta: Delta, into?: ByteWriter): Uint8Array {
  const known = DecodedDelta.bytesOf(delta);
  if (known !== undefined && into === undefined) return known;
  const writer = into ?? new ByteWriter();
  if (known !== undefined) {
    writer.fixed(known);
    return writer.finish();
  }
  writer.u8(DELTA_FORMAT);
  const creation = delta.version?.facet === 'cell' ? delta.version.creation : undefined;
  writer.u8(delta.version === null ? REMOVAL : creation ? CREATION : KINDS[delta.version.facet]);
  writer.string(delta.item);
  encodeDot(delta.dot, writer);
  writer.varint(delta.hlc);
  encodeDots(delta.supersedes, writer);
  if (delta.version?.facet === 'update') encodeFields(delta.version.fields, writer);
  else if (delta.version !== null) {
    writer.string(delta.version.position);
    if (creation) encodeCreation(creation, writer);
    if (delta.version.facet === 'cell') writer.bytes(delta.version.value);
    else encodeDots(delta.version.bases, writer);
  }
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a delta of a known format */
export function decodeDelta(bytes: Uint8Array): Delta {
  const reader = new ByteReader(bytes);
  reader.format('delta', DELTA_FORMAT);
  const kind = reader.u8();
  if (kind > CREATION) throw reader.corrupt(`unknown delta kind ${kind}`);
  const item = reader.string();
  const dot = decodeDot(reader);
  const hlc = reader.varint();
  const supersedes = decodeDots(reader);
  // A context cannot hold such a dot.
  if (dot.counter === 0 || supersedes.some(({ counter }) => counter === 0)) throw reader.corrupt('a dot has the counter 0');
  let version: Version | null = null;
  if (kind === UPDATE) version = { facet: 'update', fields: decodeFields(reader) };
  else if (kind === CREATION)
    version = { facet: 'cell', position: reader.string(), creation: decodeCreation(reader), value: reader.bytes() };
  else if (kind !== REMOVAL) {
    const position = reader.string();
    version =
      kind === CELL
        ? { facet: 'cell', position, value: reader.bytes() }
        : { facet: 'place', position, bases: decodeDots(reader) };
  }
  reader.end();
  return new DecodedDelta(item, dot, hlc, supersedes, version, bytes);
}

/** A deleted field has an empty text, which is not valid JSON. */
export function encodeFields(fields: readonly Field[], writer: ByteWriter): void {
  writer.list(fields, ({ name, json, dot, hlc, bases }) => {
    writer.string(name);
    writer.string(json ?? '');
    encodeDot(dot, writer);
    writer.varint(hlc);
    encodeDots(bases, writer);
  });
}

export function decodeFields(reader: ByteReader): Field[] {
  const fields = reader.list(() => {
    const [name, json, dot, hlc] = [reader.string(), reader.string() || null, decodeDot(reader), reader.varint()];
    const bases = decodeDots(reader);
    if (bases.length === 0) throw reader.corrupt('a field is not based on a cell');
    return { name, json, dot, hlc, bases };
  });
  if (fields.length === 0) throw reader.corrupt('an update has no field');
  return fields;
}

export function encodeChanges(changes: readonly FieldChange[], writer: ByteWriter): void {
  writer.list(changes, ({ name, json }) => {
    writer.string(name);
    writer.string(json ?? '');
  });
}

export const decodeChanges = (reader: ByteReader): FieldChange[] =>
  reader.list(() => ({ name: reader.string(), json: reader.string() || null }));

export function encodeCreation({ fields, follows, carried }: Creation, writer: ByteWriter): void {
  encodeChanges(fields, writer);
  encodeDots(follows, writer);
  writer.u8(carried === undefined ? 0 : 1);
  if (carried !== undefined) encodeFields(carried, writer);
}

export const decodeCreation = (reader: ByteReader): Creation => ({
  fields: decodeChanges(reader),
  follows: decodeDots(reader),
  ...(reader.oneOf([false, true]) && { carried: decodeFields(reader) }),
});

export function encodeDot(dot: Dot, writer: ByteWriter): void {
  writer.hex(dot.actor);
  writer.varint(dot.counter);
}

export function decodeDot(reader: ByteReader): Dot {
  return { actor: reader.hex(8) as ActorId, counter: reader.varint() };
}

export const encodeDots = (dots: readonly Dot[], writer: ByteWriter): void => writer.list(dots, (dot) => encodeDot(dot, writer));

export const decodeDots = (reader: ByteReader): Dot[] => reader.list(() => decodeDot(reader));
