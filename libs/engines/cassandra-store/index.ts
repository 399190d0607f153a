/** Implements ListStore on Apache Cassandra. */
export { CassandraListStore, type CassandraListStoreOptions } from './cassandra-list-store.js';
export {
  type CassandraConnection,
  type CassandraConnectionOptions,
  type CassandraState,
  connectCassandraStore,
} from './connect-cassandra-store.js';
export type { CqlNode, CqlOptions, CqlRows, CqlSession, CqlSessionOptions, CqlStatement, OpenCqlSession } from './cql-session.js';
export type { ListTable } from './list-table.js';
export { tokensOf } from './scan-table.js';
export { stampedSessionMemory } from './seen.js';
export { ListCache } from './list-cache.js';
