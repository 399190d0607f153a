/** Creates and checks the keyspace when a process connects. */
import type { CqlOptions, CqlSession } from './cql-session.js';
import type { ListTable } from './list-table.js';
import type { Replication } from './replication.js';
import { type FoundColumn, type SchemaPlace, schemaStatements } from './schema.js';

type Executing = Pick<CqlSession, 'execute'>;

const READ: CqlOptions = { consistency: 'LOCAL_ONE', timeoutMs: 5_000, rowsMax: 1_000 };
/**
 * All schema changes go to the same node, and each change waits until the other nodes have it. Otherwise, a node that has not yet
 * seen a new table could create it again. The table would then have two ids, and Cassandra would drop one of the two versions
 * with its rows.
 */
const CHANGE: CqlOptions = { consistency: 'LOCAL_QUORUM', timeoutMs: 30_000, changesSchema: true };

/** Creates the missing parts of the schema, and leaves existing parts unchanged. */
export async function createSchema(session: Executing, place: SchemaPlace, tables: readonly ListTable[]): Promise<void> {
  for (const query of schemaStatements(place, tables)) await session.execute({ query, parameters: [] }, CHANGE);
}

export async function readColumns(session: Executing, keyspace: string): Promise<FoundColumn[]> {
  const query = 'SELECT table_name, column_name, type FROM system_schema.columns WHERE keyspace_name = ?';
  const { rows } = await session.execute({ query, parameters: [keyspace] }, READ);
  return rows.map((row): FoundColumn => ({
    table: String(row['table_name']),
    column: String(row['column_name']),
    type: String(row['type']),
  }));
}

/** Returns an empty object if the keyspace does not exist. */
export async function readReplication(session: Executing, keyspace: string): Promise<Replication> {
  const query = 'SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?';
  const { rows } = await session.execute({ query, parameters: [keyspace] }, READ);
  return (rows[0]?.['replication'] ?? {}) as Replication;
}

/** Returns the shortest tombstone lifetime of the keyspace's tables. */
export async function readRemovalsKeptMs(session: Executing, keyspace: string): Promise<number> {
  const query = 'SELECT gc_grace_seconds FROM system_schema.tables WHERE keyspace_name = ?';
  const { rows } = await session.execute({ query, parameters: [keyspace] }, READ);
  return 1_000 * Math.min(...rows.map((row) => Number(row['gc_grace_seconds'])));
}
