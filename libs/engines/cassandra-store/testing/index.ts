/** Test support, including what is needed to run the ListStore contract suite on a real Cassandra. */
export { CassandraListStore } from '../cassandra-list-store.js';
export { CqlPartitions } from '../cql-partitions.js';
export { translateError } from '../driver-errors.js';
export { createSchema } from '../prepare-keyspace.js';
export { indexStatement } from '../schema.js';
export { CqlDecreeLog } from '../decree-log.js';
export { contractOverPartitions } from './contract-over-partitions.js';
export { LosingPartitions } from './losing-partitions.js';
export { MemoryPartitions } from './memory-partitions.js';
export { MemoryDecreeLog } from './memory-decree-log.js';
export { PrefixedPartitions } from './prefixed-partitions.js';
