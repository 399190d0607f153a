/**
 * A batch after PREPARE: for each item, its result and the delta that COMMIT must apply. The encoding travels from the
 * coordinator to the store client, and in a retry token if the outcome is unknown. It omits whatever the request or the delta
 * determines: the item's name, an appended item's position, and the result of an add that writes a cell.
 *
 * Layout: format; then for each item the result, the kind of delta, the delta, and the item or the error if there is one.
 */
import { assert, TriptychError, type ErrorCode, type ErrorDetails, type Item } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { asItem, showItem } from './causal-map.js';
import { decodeDot, decodeDots, encodeDot, encodeDots, isCell, type Delta } from './delta.js';
import { decodeVersions, encodeVersions } from './item-record.js';

export type BatchResult =
  | { readonly result: 'added' | 'present' | 'removed'; readonly item: Item }
  | { readonly result: 'absent' }
  | { readonly result: 'rejected'; readonly error: TriptychError };

export interface PreparedItem {
  readonly outcome: BatchResult;
  /** A cell or a removal. Null if there is nothing to write. */
  readonly delta: Delta | null;
  /** @internal The updates and creations that a removal found. They are not encoded. */
  readonly updates?: readonly Delta[];
}

/** Returns the deltas of a batch in the order in which they are committed: the removals, and then the adds in request order. */
export function deltasOf(batch: readonly PreparedItem[]): Delta[] {
  const deltas = batch.map(({ delta }) => delta).filter((delta) => delta !== null);
  return [...deltas.filter((delta) => !isCell(delta)), ...deltas.filter(isCell)];
}

const FORMAT = 1;
const RESULTS = ['added', 'present', 'removed', 'absent', 'rejected'] as const;
const DELTA_KINDS = ['none', 'cell', 'removal'] as const;
/** Typical encoded size of a small item. */
const ITEM_BYTES = 96;

export function encodeBatch(batch: readonly PreparedItem[]): Uint8Array {
  const writer = new ByteWriter(1 + ITEM_BYTES * batch.length);
  const writeValue = (value: Uint8Array): void => writer.bytes(value);
  writer.u8(FORMAT);
  for (const { outcome, delta } of batch) {
    writer.u8(RESULTS.indexOf(outcome.result));
    writer.u8(DELTA_KINDS.indexOf(delta === null ? 'none' : isCell(delta) ? 'cell' : 'removal'));
    if (delta !== null && isCell(delta)) {
      encodeVersions([delta], writer, writeValue);
      continue;
    }
    if (delta !== null) {
      assert(delta.version === null, 'a batch contains no moves');
      encodeDot(delta.dot, writer);
      writer.varint(delta.hlc);
      encodeDots(delta.supersedes, writer);
    }
    if (outcome.result === 'rejected') {
      const { code, message, details } = outcome.error;
      writer.string(JSON.stringify([code, message, details]));
    } else if (outcome.result !== 'absent') {
      writer.string(outcome.item.position);
      writer.bytes(outcome.item.value);
      writer.varint(outcome.item.writtenAtMs);
    }
  }
  return writer.finish();
}

/**
 * @param items the names of the batch's items, in the order of its results
 * @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a batch of these items
 */
export function decodeBatch(bytes: Uint8Array, items: readonly string[]): PreparedItem[] {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('batch', FORMAT);
    return items.map((item) => decodeItem(reader, item));
  });
}

function decodeItem(reader: ByteReader, item: string): PreparedItem {
  const result = reader.oneOf(RESULTS);
  const kind = reader.oneOf(DELTA_KINDS);
  if (kind === 'cell') {
    const [cell] = decodeVersions(reader, item, () => reader.bytes());
    if (cell === undefined || !isCell(cell) || (result !== 'added' && result !== 'present'))
      throw reader.corrupt('an add in a batch has no cell');
    return { outcome: { result, item: asItem(showItem([cell], 'latest')!) }, delta: cell };
  }
  const delta =
    kind === 'none'
      ? null
      : { item, dot: decodeDot(reader), hlc: reader.varint(), supersedes: decodeDots(reader), version: null };
  if (result === 'absent') return { outcome: { result }, delta };
  if (result === 'rejected') return { outcome: { result, error: decodeError(reader) }, delta };
  const found = { item, position: reader.string(), value: reader.bytes(), writtenAtMs: reader.varint() };
  return { outcome: { result, item: found }, delta };
}

function decodeError(reader: ByteReader): TriptychError {
  const text = reader.string();
  try {
    return new TriptychError(...(JSON.parse(text) as [ErrorCode, string, ErrorDetails]));
  } catch {
    throw reader.corrupt('a rejection in a batch is malformed');
  }
}
