import { STORED_TABLES } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { type FoundColumn, schemaProblem, schemaStatements } from './schema.js';

const TABLES = STORED_TABLES.slice(0, 2);
const columnsOf = (table: string): FoundColumn[] =>
  Object.entries({
    list: 'text',
    item: 'text',
    position: 'text',
    value: 'blob',
    written_at: 'timestamp',
    stamp: 'bigint',
    item_count: 'int',
  }).map(([column, type]) => ({ table, column, type }));

describe('the schema', () => {
  it('has a table for each of ours, and an index where items are counted', () => {
    const statements = schemaStatements({ keyspace: 'triptych', datacenter: 'eu', replicationFactor: 3 }, TABLES);
    expect(statements.map((text) => text.split(' (')[0]!.split(' WITH')[0])).toEqual([
      'CREATE KEYSPACE IF NOT EXISTS triptych',
      'CREATE TABLE IF NOT EXISTS triptych.favorites',
      'CREATE TABLE IF NOT EXISTS triptych.catalog',
      'CREATE INDEX IF NOT EXISTS favorites_by_item ON triptych.favorites',
      'CREATE TABLE IF NOT EXISTS triptych.decrees',
    ]);
    expect(statements[0]).toContain("'eu': 3");
  });

  it('is checked: a missing keyspace, table or column is named, and a wrong type', () => {
    const all = TABLES.flatMap(({ name }) => columnsOf(name));
    const problem = (found: readonly FoundColumn[]) => schemaProblem('triptych', TABLES, found);
    expect(problem(all)).toBeNull();
    expect(problem([])).toBe('there is no keyspace triptych');
    expect(problem(columnsOf('favorites'))).toBe('there is no column triptych.catalog.list');
    expect(problem(all.map((one) => (one.column === 'stamp' ? { ...one, type: 'text' } : one)))).toBe(
      'the column triptych.favorites.stamp is of type text, not bigint',
    );
  });
});
