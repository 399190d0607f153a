import { expect, it } from 'vitest';
import { STORED_TABLES } from '@app/contracts';
import { schemaHash, tableHashes } from './schema-hash.js';
import type { TableSchema } from './table-schema.js';

const LISTS: TableSchema = { name: 'lists', siblings: 'earliest', maxItemsPerRow: 100 };
const hashOf = (table: Partial<TableSchema>) => tableHashes([{ ...LISTS, ...table }])['lists'];

it('the hash over all tables does not depend on their order', () => {
  expect(schemaHash(STORED_TABLES.toReversed())).toBe(schemaHash(STORED_TABLES));
});

it('tables that were added later do not change the hash over all tables, which older processes compare', () => {
  expect(schemaHash([{ ...LISTS, addedLater: true }, ...STORED_TABLES])).toBe(schemaHash(STORED_TABLES));
  expect(schemaHash([LISTS, ...STORED_TABLES])).not.toBe(schemaHash(STORED_TABLES));
});

it('the hash of one table covers how versions are merged and whether values have attributes, and nothing that may differ for a while', () => {
  const hashes = [
    hashOf({}),
    hashOf({ siblings: 'latest' }),
    hashOf({ attributes: true }),
    hashOf({ siblings: 'latest', attributes: true }),
  ];
  expect(new Set(hashes).size).toBe(4);
  for (const hash of hashes) expect(hash).toMatch(/^[0-9a-f]{8}$/);
  const settings: Partial<TableSchema>[] = [
    { maxItemsPerRow: 7 },
    { counted: true },
    { durability: 'periodic' },
    { level: 'ONE' },
    { sloppy: true },
    { addedLater: true },
    { attributes: false },
  ];
  for (const setting of settings) expect(hashOf(setting), JSON.stringify(setting)).toBe(hashOf({}));
});

it('the hashes of the stored tables stay what released processes send', () => {
  expect(tableHashes(STORED_TABLES)).toEqual({
    favorites: '0c549f78',
    catalog: '9743f6bc',
    bookmarks: '9743f6bc',
    ratings: '9743f6bc',
    'user-sets': 'e0b7aacc',
    'user-maps': '9743f6bc',
  });
});
