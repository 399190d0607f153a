/** Compares a node's index of owners with its rows, by reading all of both. */
import type { IndexRequest } from '@app/contracts';
import { tokenOf } from '../core/ring/token.js';
import { ANY_ITEM, decodeOwnerEntry, entriesOf, indexName, indexOfRow, tokenOfEntry } from '../core/row/owner-entries.js';
import { prefixPage, startsWith } from '../node/walk/prefix-page.js';
import { rowsIn } from '../node/walk/rows-in.js';
import type { TestMachines } from './test-machines.js';

const isWildcard = (key: Uint8Array, list: IndexRequest): boolean => startsWith(key, entriesOf(indexName(list), ANY_ITEM));

/** Returns the keys of a node's entries, including the damaged ones. */
export function entryKeysAt(cluster: TestMachines, name: string, list: IndexRequest): Uint8Array[] {
  const { keys, damaged } = prefixPage(cluster.engine(name), { prefix: entriesOf(indexName(list)) }, Infinity, () => false);
  return [...keys, ...damaged.filter((key) => isWildcard(key, list) || decodeOwnerEntry(key)?.index === indexName(list))];
}

/** Returns a node's entries as `ROW ITEM`, or as `TOKEN *` for a wildcard. */
export const entriesAt = (cluster: TestMachines, name: string, list: IndexRequest): string[] =>
  entryKeysAt(cluster, name, list).map((entry) => {
    if (isWildcard(entry, list)) return `${tokenOfEntry(entry)} *`;
    const { key, item } = decodeOwnerEntry(entry)!;
    return `${key.row} ${item}`;
  });

/** Returns the entries that are missing or orphaned. A row with a wildcard may have any entries. */
export function indexErrors(cluster: TestMachines, name: string, list: IndexRequest): string[] {
  const entries = new Set(entriesAt(cluster, name, list));
  const keys = [...rowsIn(cluster.engine(name), list.table)].filter((key) => indexOfRow(key) === indexName(list));
  const held = new Set(
    keys.flatMap((key) =>
      cluster
        .node(name)
        .rows.itemNames(key)
        .map((item) => `${key.row} ${item}`),
    ),
  );
  const isExact = (entry: string): boolean =>
    !entry.endsWith('*') && !entries.has(`${tokenOf(list.table, entry.split(' ')[0]!)} *`);
  return [
    ...[...held.difference(entries)].filter(isExact).map((entry) => `missing: ${entry}`),
    ...[...entries.difference(held)].filter(isExact).map((entry) => `orphaned: ${entry}`),
  ];
}
