/** Defines the Cassandra schema, with one Cassandra table per list table. */
import type { ListTable } from './list-table.js';

/** The item name of the head row. It sorts first in its partition, and is not a valid name for an item. */
export const HEAD = '';

export const COLUMNS = {
  list: 'text',
  item: 'text',
  position: 'text',
  value: 'blob',
  written_at: 'timestamp',
  // Only the head row uses these columns.
  stamp: 'bigint',
  item_count: 'int',
} as const;

/** The column of an updatable table that holds the updates (item-columns.ts). Only updates fail if an older keyspace lacks it. */
const FIELDS = { column: 'fields', type: 'map<text, text>' } as const;

/** See decree-log.ts. If an older keyspace lacks this table, conditions are checked as 0.4.0 does. */
export const DECREES_TABLE = 'decrees';

export interface SchemaPlace {
  /** Lowercase letters, digits and underscores. */
  readonly keyspace: string;
  readonly datacenter: string;
  readonly replicationFactor: number;
}

/** Returns the qualified Cassandra name of a table. */
export const tableIn = (keyspace: string, table: string): string => `${keyspace}.${table.replaceAll('-', '_')}`;

export const indexStatement = (keyspace: string, table: string): string =>
  `CREATE INDEX IF NOT EXISTS ${table.replaceAll('-', '_')}_by_item ON ${tableIn(keyspace, table)} (item) USING 'sai'`;

/** Returns idempotent statements that create the schema. */
export function schemaStatements(
  { keyspace, datacenter, replicationFactor }: SchemaPlace,
  tables: readonly ListTable[],
): string[] {
  const replication = `{'class': 'NetworkTopologyStrategy', '${datacenter.replaceAll("'", "''")}': ${replicationFactor}}`;
  const columns = Object.entries(COLUMNS).map(([name, type]) => `${name} ${type}`);
  return [
    `CREATE KEYSPACE IF NOT EXISTS ${keyspace} WITH replication = ${replication}`,
    ...tables.map(
      ({ name }) => `CREATE TABLE IF NOT EXISTS ${tableIn(keyspace, name)} (${columns.join(', ')}, PRIMARY KEY ((list), item))`,
    ),
    ...tables
      .filter(({ updatable }) => updatable === true)
      .map(({ name }) => `ALTER TABLE ${tableIn(keyspace, name)} ADD IF NOT EXISTS ${FIELDS.column} ${FIELDS.type}`),
    ...tables.filter(({ counted }) => counted === true).map(({ name }) => indexStatement(keyspace, name)),
    `CREATE TABLE IF NOT EXISTS ${tableIn(keyspace, DECREES_TABLE)} (name text PRIMARY KEY, history text, mutation text, stamp text)`,
  ];
}

export interface FoundColumn {
  readonly table: string;
  readonly column: string;
  readonly type: string;
}

/** Returns the names of the tables with `addedLater` that the keyspace lacks. */
export const absentTables = (keyspace: string, tables: readonly ListTable[], found: readonly FoundColumn[]): string[] =>
  tables
    .filter(
      ({ name, addedLater }) =>
        addedLater === true && !found.some(({ table }) => `${keyspace}.${table}` === tableIn(keyspace, name)),
    )
    .map(({ name }) => name);

/** Returns a warning if the keyspace predates conditional writes, and otherwise null. */
export const decreesMissing = (keyspace: string, found: readonly FoundColumn[]): string | null =>
  found.some(({ table }) => table === DECREES_TABLE)
    ? null
    : `Cassandra: there is no table ${keyspace}.${DECREES_TABLE}, so concurrent conditional writes can all succeed. Start a gateway with TRIPTYCH_CASSANDRA_SCHEMA=create`;

/** Returns the names of the tables that can store updates. */
export const tablesWithFields = (found: readonly FoundColumn[]): string[] =>
  found
    .filter(({ column, type }) => column === FIELDS.column && type === FIELDS.type)
    .map(({ table }) => table.replaceAll('_', '-'));

/** Describes the first missing or mismatched column, or returns null if the schema is usable. */
export function schemaProblem(keyspace: string, tables: readonly ListTable[], found: readonly FoundColumn[]): string | null {
  if (found.length === 0) return `there is no keyspace ${keyspace}`;
  const types = new Map(found.map(({ table, column, type }) => [`${keyspace}.${table}.${column}`, type]));
  const absent = absentTables(keyspace, tables, found);
  for (const { name } of tables) {
    if (absent.includes(name)) continue;
    for (const [column, type] of Object.entries(COLUMNS)) {
      const at = `${tableIn(keyspace, name)}.${column}`;
      const is = types.get(at);
      if (is !== type) return is === undefined ? `there is no column ${at}` : `the column ${at} is of type ${is}, not ${type}`;
    }
  }
  return null;
}
