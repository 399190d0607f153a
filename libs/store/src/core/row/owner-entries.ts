/**
 * The keys of the index of owners (node/owners). An entry has an empty value. The entries of one item are adjacent and in the order of
 * the ring, so a page is one short scan, and all replicas list the same rows in the same order:
 *
 *     0 'x' 0 table '/' list 0 item 0 token row
 *
 * An entry without an item and a row is a **wildcard**: it says that the rows with its token may hold any item. It can outlast an
 * erasure, so it must not name their owner.
 */
import { DECLARED_LIST_TABLES, type IndexRequest, type RowKey } from '@app/contracts';
import { latin1Of } from '../codec/byte-views.js';
import { type Token, tokenOf } from '../ring/token.js';
import { nodeKey } from './row-keys.js';
import { namesOf } from './row-names.js';

export const OWNER_ENTRIES = nodeKey('x\0');
export const ANY_ITEM = '';

const PREFIX = latin1Of(OWNER_ENTRIES, 0);
const TOKEN_BYTES = 8;
/** That of an id. A longer name belongs to no user or group, and might not fit in a key. */
const OWNER_MAX_LENGTH = 128;
const NO_ROW: RowKey = { table: '', row: '' };

export interface OwnerEntry {
  readonly index: string;
  readonly item: string;
  readonly key: RowKey;
}

export const indexName = ({ table, list }: IndexRequest): string => `${table}/${list}`;

export const tableOfIndex = (index: string): string => index.slice(0, index.indexOf('/'));

/** Returns the name of the index that a row would belong to, or null if it is no row of a declared list. */
export function indexOfRow({ table, row }: RowKey): string | null {
  if (table !== DECLARED_LIST_TABLES.set && table !== DECLARED_LIST_TABLES.map) return null;
  const ownerEnd = Math.max(row.lastIndexOf(':'), row.lastIndexOf('@'));
  return ownerEnd < 0 || ownerEnd > OWNER_MAX_LENGTH ? null : `${table}/${row.slice(ownerEnd + 1)}`;
}

/** Returns the prefix of the entries of an index, or of those for one item. */
export const entriesOf = (index: string, item?: string): Uint8Array =>
  Buffer.from(`${PREFIX}${index}\0${item === undefined ? '' : `${item}\0`}`, 'latin1');

export function ownerEntryKey(index: string, item: string, key: RowKey, token = namesOf(key).token): Uint8Array {
  const start = `${PREFIX}${index}\0${item}\0`;
  const entry = Buffer.allocUnsafe(start.length + TOKEN_BYTES + key.row.length);
  entry.write(start, 'latin1');
  entry.write(key.row, entry.writeBigUInt64BE(token, start.length), 'latin1');
  return entry;
}

export const wildcardKey = (index: string, token: Token): Uint8Array => ownerEntryKey(index, ANY_ITEM, NO_ROW, token);

/** Returns what follows the item in an intact entry: the token and the row. These texts sort like the entries. */
export function placeOfEntry(entry: Uint8Array): string {
  const itemEnd = entry.indexOf(0, entry.indexOf(0, PREFIX.length) + 1);
  return latin1Of(entry, itemEnd + 1);
}

export const rowOfPlace = (place: string): string => place.slice(TOKEN_BYTES);

export const tokenOfEntry = (entry: Uint8Array): Token => Buffer.from(placeOfEntry(entry), 'latin1').readBigUInt64BE() as Token;

/** Returns null if the key is malformed or its parts disagree, and for a wildcard, whose token nothing confirms. */
export function decodeOwnerEntry(entry: Uint8Array): OwnerEntry | null {
  const [index = '', item = ''] = latin1Of(entry, 0).slice(PREFIX.length).split('\0', 2);
  const key = { table: tableOfIndex(index), row: rowOfPlace(placeOfEntry(entry)) };
  if (indexOfRow(key) !== index) return null;
  return Buffer.compare(ownerEntryKey(index, item, key, tokenOf(key.table, key.row)), entry) === 0 ? { index, item, key } : null;
}
