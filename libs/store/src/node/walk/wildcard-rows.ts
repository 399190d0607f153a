/**
 * Finds the rows that the wildcards of an index of owners stand for. A wildcard holds only a token, so the names come from the token
 * index (F60). Call these functions only within a slice of the walker.
 */
import type { RowKey } from '@app/contracts';
import type { Token } from '../../core/ring/token.js';
import { ANY_ITEM, entriesOf, indexOfRow, ownerEntryKey, tokenOfEntry, wildcardKey } from '../../core/row/owner-entries.js';
import { namesOf } from '../../core/row/row-names.js';
import { rowOfTokenIndexKey, tokenRange } from '../../core/row/token-index.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { type PrefixPage, prefixPage } from './prefix-page.js';

type Table = Pick<StorageEngine, 'scan'>;

/**
 * Returns the rows of an index that have a token. There is usually one, and none once the row has moved to other nodes.
 * @throws STORE_RECORD_CORRUPT if the table cannot be read
 */
export function rowsAt(table: Table, index: string, token: Token): RowKey[] {
  const rows: RowKey[] = [];
  table.scan(tokenRange(token, token + 1n), (entry) => {
    const key = rowOfTokenIndexKey(entry);
    if (key !== null && indexOfRow(key) === index && namesOf(key).token === token) rows.push(key);
  });
  return rows;
}

/**
 * Reads about `limit` rows that have a wildcard, and returns them as entries of ANY_ITEM.
 * @throws STORE_RECORD_CORRUPT if the table cannot be read
 */
export function wildcardPage(table: Table, index: string, limit: number, after?: RowKey): PrefixPage {
  const prefix = entriesOf(index, ANY_ITEM);
  const last = after === undefined ? prefix : ownerEntryKey(index, ANY_ITEM, after);
  const damaged: Uint8Array[] = [];
  // Rows can share a token, so the read starts just before the wildcard of the last row.
  for (let from = after && wildcardKey(index, namesOf(after).token).subarray(0, -1); ;) {
    const page = prefixPage(table, { prefix, after: from }, limit, () => false);
    damaged.push(...page.damaged);
    const keys = page.keys
      .flatMap((wildcard) => rowsAt(table, index, tokenOfEntry(wildcard)))
      .map((key) => ownerEntryKey(index, ANY_ITEM, key))
      .filter((entry) => Buffer.compare(entry, last) > 0);
    if (keys.length > 0 || !page.more) return { keys, damaged, more: page.more };
    from = page.keys.at(-1);
  }
}
