/**
 * The size of each list on this node: a part of its summary (row-summary.ts). Storing the sizes with the rows would cost a write per
 * change.
 *
 * The size of a damaged record is unknown, so its items count twice from their repair until the scan that follows damage.
 */
import { DECLARED_LIST_TABLES, LIST_NAME_PATTERN, listOfRow, type RowKey } from '@app/contracts';
import type { ByteReader } from '../../core/codec/byte-reader.js';
import type { ByteWriter } from '../../core/codec/byte-writer.js';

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
  isComplete = false;

  add(row: RowKey, bytes: number): void {
    if (bytes === 0) return;
    const list = usageNameOf(row);
    const name = this.bytes.size < NAMES_MAX || this.bytes.has(list) ? list : OTHER_LISTS;
    this.bytes.set(name, (this.bytes.get(name) ?? 0) + bytes);
  }

  /** Shows the values of `other` from now on. */
  adopt(other: ListSizes, isComplete: boolean): void {
    this.bytes = other.bytes;
    this.isComplete = isComplete;
  }

  encode(writer: ByteWriter): void {
    writer.list([...this.bytes], ([name, bytes]) => {
      writer.string(name);
      writer.varint(Math.max(0, bytes));
    });
  }

  /** @throws STORE_RECORD_CORRUPT */
  static decode(reader: ByteReader): ListSizes {
    const sizes = new ListSizes();
    sizes.bytes = new Map(reader.list(() => [reader.string(), reader.varint()] as const));
    return sizes;
  }
}
