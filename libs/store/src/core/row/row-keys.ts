/**
 * The storage keys of rows. A row's records are contiguous: the header, the items by name, and the order index by (position,
 * item), so reading a page of a list is one scan. The byte 0 is the separator, and never occurs in a name.
 *
 *     table 0 row 0 'h'                      the header; for a small row, the only record, which includes the items
 *     table 0 row 0 'i' item                 the live versions of one item, all facets
 *     table 0 row 0 'o' position 0 item      the order index, with the item data needed for a page
 *     0 name                                 the node's internal records, such as hints and the token index (token-index.ts)
 */
import { assert, type RowKey } from '@app/contracts';
import { ByteWriter } from '../codec/byte-writer.js';
import { latin1Of } from '../codec/byte-views.js';

const HEADER = 0x68;
const ITEM = 0x69;
const ORDER = 0x6f;
const KINDS: ReadonlyMap<number, 'header' | 'item' | 'order'> = new Map([
  [HEADER, 'header'],
  [ITEM, 'item'],
  [ORDER, 'order'],
]);
/** Lower bound of all row keys. The node's internal records sort before it. */
export const ROWS_START = Uint8Array.of(1);

const ROW_NAME = /^[^\0\u0100-\uffff]+$/;

/** Keys use one byte per character, so a name containing NUL or a wider character would collide with another row's records. */
export const isRowName = (row: unknown): boolean => typeof row === 'string' && ROW_NAME.test(row);

export class RowKeys {
  /** The header key. Without its last byte, it is the prefix of all the row's keys. */
  readonly #header: Uint8Array;
  readonly #kindAt: number;

  constructor(table: string, row: string) {
    const writer = new ByteWriter(table.length + row.length + 3);
    writer.latin1(table);
    writer.u8(0);
    writer.latin1(row);
    writer.u8(0);
    this.#kindAt = writer.length;
    writer.u8(HEADER);
    this.#header = new Uint8Array(writer.finish()); // copied, because it is cached
  }

  header(): Uint8Array {
    return this.#header;
  }

  item(item: string): Uint8Array {
    return this.#key(ITEM, item);
  }

  order(position: string, item: string): Uint8Array {
    return this.#key(ORDER, position, item);
  }

  all(): { start: Uint8Array; end: Uint8Array } {
    return { start: this.#key(0, ''), end: this.#key(0xff, '') };
  }

  allItems(): { start: Uint8Array; end: Uint8Array } {
    return { start: this.#key(ITEM, ''), end: this.#key(ITEM + 1, '') };
  }

  kindOf(key: Uint8Array): 'header' | 'item' | 'order' | null {
    return KINDS.get(key[this.#kindAt]!) ?? null;
  }

  /** Returns the range of the order index that follows `after`, or the whole index. */
  orderAfter(after?: { position: string; item: string }): { start: Uint8Array; end: Uint8Array } {
    const start = after === undefined ? this.#key(ORDER, '') : this.#key(ORDER, `${after.position}\0${after.item}\0`);
    return { start, end: this.#key(ORDER + 1, '') };
  }

  /** Returns the range of the order index up to, but excluding, `before`. */
  orderBefore(before: { position: string; item: string }): { start: Uint8Array; end: Uint8Array } {
    return { start: this.#key(ORDER, ''), end: this.order(before.position, before.item) };
  }

  itemOf(key: Uint8Array): string {
    return latin1(key, this.#kindAt + 1);
  }

  placeOf(key: Uint8Array): { position: string; item: string } {
    const place = latin1(key, this.#kindAt + 1);
    const end = place.indexOf('\0');
    return end < 0 ? { position: place, item: '' } : { position: place.slice(0, end), item: place.slice(end + 1) };
  }

  #key(kind: number, name: string, secondName?: string): Uint8Array {
    const writer = new ByteWriter(this.#header.length + name.length + (secondName === undefined ? 0 : 1 + secondName.length));
    writer.fixed(this.#header);
    writer.latin1(name);
    if (secondName !== undefined) {
      writer.u8(0);
      writer.latin1(secondName);
    }
    const key = writer.finish();
    key[this.#kindAt] = kind;
    return key;
  }
}

/** Returns the row that a record belongs to, or null for an internal record or a malformed key. */
export function rowOfRecordKey(key: Uint8Array): RowKey | null {
  const text = latin1(key);
  const tableEnd = text.indexOf('\0');
  const rowEnd = text.indexOf('\0', tableEnd + 1);
  return tableEnd > 0 && rowEnd > tableEnd + 1 ? { table: text.slice(0, tableEnd), row: text.slice(tableEnd + 1, rowEnd) } : null;
}

/** @param row the result of `rowOfRecordKey(key)` */
export const isHeaderKey = (key: Uint8Array, { table, row }: RowKey): boolean =>
  key.length === table.length + row.length + 3 && key[key.length - 1] === HEADER;

export const isItemKey = (key: Uint8Array, { table, row }: RowKey): boolean => key[table.length + row.length + 2] === ITEM;

/** Name prefixes of the node's internal records. Any other name indicates a corrupted key. */
const OWN_RECORDS = ['epoch-', 'hint', 'membership', 'n\0', 'scrub', 't\0', 'x\0'];

export function nodeKey(name: string): Uint8Array {
  const key = Buffer.from(`\0${name}`, 'latin1');
  assert(isNodeKey(key), `${name} is not among OWN_RECORDS`);
  return key;
}

export const isNodeKey = (key: Uint8Array): boolean =>
  key[0] === 0 && OWN_RECORDS.some((name) => latin1(key.subarray(1, 1 + name.length)) === name);

/** Key ranges of the few records that a node needs at startup: all internal records except hints and the indexes. */
export const START_RECORDS = [
  { start: Uint8Array.of(0), end: nodeKey('hint\0') },
  { start: nodeKey('hint\x01'), end: nodeKey('t\0') },
] as const;

/** Returns an empty string if the key is too short, which can happen if it is damaged. */
function latin1(bytes: Uint8Array, start = 0): string {
  return latin1Of(bytes, Math.min(start, bytes.length));
}
