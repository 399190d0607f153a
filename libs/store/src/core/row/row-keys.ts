/**
 * The keys under which a node stores rows. All records of a row are adjacent: the header, the items by name, and the order index by
 * (position, item), so reading a page of a list is one scan. Names never contain the byte 0, which separates them.
 *
 *     table 0 row 0 'h'                      the header; a small row has its items in it, and no other record
 *     table 0 row 0 'i' item                 the live versions of one item, both facets
 *     table 0 row 0 'o' position 0 item      the order index: what a page shows of the item
 *     0 name                                 the node's own records: hints, the rows by token (token-index.ts) and others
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
/** The node's own records come before it. */
export const ROWS_START = Uint8Array.of(1);

const ROW_NAME = /^[^\0\u0100-\uffff]+$/;

/** Keys have one byte for each character. Any other name would share the records of another row. */
export const isRowName = (row: unknown): boolean => typeof row === 'string' && ROW_NAME.test(row);

export class RowKeys {
  /** The other keys begin like this one, up to its last byte. */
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
    this.#header = new Uint8Array(writer.finish()); // a copy, since it is cached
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

  /** The order index from its start, or from just after a place. */
  orderAfter(after?: { position: string; item: string }): { start: Uint8Array; end: Uint8Array } {
    const start = after === undefined ? this.#key(ORDER, '') : this.#key(ORDER, `${after.position}\0${after.item}\0`);
    return { start, end: this.#key(ORDER + 1, '') };
  }

  /** Exclusive. */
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

/** The row that a record belongs to; null for the node's own records and for malformed keys. */
export function rowOfRecordKey(key: Uint8Array): RowKey | null {
  const [table, row, rest] = latin1(key).split('\0', 3);
  return table && row && rest !== undefined ? { table, row } : null;
}

/** Prefixes of the names of the node's own records. A record with any other name has a corrupted key. */
const OWN_RECORDS = ['epoch-', 'hint', 'membership', 'n\0', 'scrub', 't\0'];

export function nodeKey(name: string): Uint8Array {
  const key = Buffer.from(`\0${name}`, 'latin1');
  assert(isNodeKey(key), `${name} is not among OWN_RECORDS`);
  return key;
}

export const isNodeKey = (key: Uint8Array): boolean =>
  key[0] === 0 && OWN_RECORDS.some((name) => latin1(key.subarray(1, 1 + name.length)) === name);

/** The ranges of the few records that a node cannot start without: all of its own but the hints and the rows by token. */
export const START_RECORDS = [
  { start: Uint8Array.of(0), end: nodeKey('hint\0') },
  { start: nodeKey('hint\x01'), end: nodeKey('t\0') },
] as const;

/** Empty if the key is too short, as a damaged one may be. */
function latin1(bytes: Uint8Array, start = 0): string {
  return latin1Of(bytes, Math.min(start, bytes.length));
}
