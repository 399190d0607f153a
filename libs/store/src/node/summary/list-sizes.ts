/**
 * The size of each list on this node, and the number of its empty rows: a part of the node's summary (row-summary.ts). Storing them
 * with the rows would cost a write per change.
 *
 * The size of a damaged record is unknown, so its items count twice from their repair until the scan that follows damage.
 */
import { DECLARED_LIST_TABLES, LIST_NAME_PATTERN, listOfRow, type RowKey } from '@app/contracts';
import type { ByteReader } from '../../core/codec/byte-reader.js';
import type { ByteWriter } from '../../core/codec/byte-writer.js';
import type { RowHeader } from '../../core/row/row-header.js';
import { isEmpty } from '../rows/row-store.js';

/** A node tracks this many lists, and this many pairs of an application and a list. It reports the rest as OTHER_LISTS. */
export const NAMES_MAX = 1_000;
export const OTHER_LISTS = '(other)';

/** Returns the name under which a row is counted: that of its list, or of its table if it belongs to no list. */
export function usageNameOf(key: RowKey): string {
  if (key.table !== DECLARED_LIST_TABLES.set && key.table !== DECLARED_LIST_TABLES.map) return key.table;
  const list = listOfRow(key) ?? key.table;
  return LIST_NAME_PATTERN.test(list) ? list : OTHER_LISTS;
}

export class ListSizes {
  /** Lower bounds until `isComplete`. */
  bytes = new Map<string, number>();
  /** The rows that once had items. They are not in `bytes`, and so in no quota, because nothing can free them. */
  emptyRows = new Map<string, number>();
  isComplete = false;

  add(row: RowKey, bytes: number): void {
    addTo(this.bytes, row, bytes);
  }

  addEmptyRows(row: RowKey, count: number): void {
    addTo(this.emptyRows, row, count);
  }

  /** Shows the values of `other` from now on. */
  adopt(other: ListSizes, isComplete: boolean): void {
    this.bytes = other.bytes;
    this.emptyRows = other.emptyRows;
    this.isComplete = isComplete;
  }

  encode(writer: ByteWriter): void {
    for (const sums of [this.bytes, this.emptyRows])
      writer.list([...sums], ([name, sum]) => {
        writer.string(name);
        writer.varint(Math.max(0, sum));
      });
  }

  /** @throws STORE_RECORD_CORRUPT */
  static decode(reader: ByteReader): ListSizes {
    const readSums = (): Map<string, number> => new Map(reader.list(() => [reader.string(), reader.varint()] as const));
    const sizes = new ListSizes();
    sizes.bytes = readSums();
    sizes.emptyRows = readSums();
    return sizes;
  }
}

/** Returns by how much a change of a row's header alters the number of empty rows. */
export const emptyRowsGained = (before: RowHeader, after: RowHeader): number =>
  Number(isEmptied(after)) - Number(isEmptied(before));

const isEmptied = (header: RowHeader): boolean => header.itemCount === 0 && !header.isDamaged && !isEmpty(header);

function addTo(sums: Map<string, number>, row: RowKey, gain: number): void {
  if (gain === 0) return;
  const list = usageNameOf(row);
  const name = sums.size < NAMES_MAX || sums.has(list) ? list : OTHER_LISTS;
  sums.set(name, (sums.get(name) ?? 0) + gain);
}
