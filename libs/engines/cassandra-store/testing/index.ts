/** Test support, including what is needed to run the ListStore contract suite on a real Cassandra. */
export { CassandraListStore } from '../cassandra-list-store.js';
export { CqlCells } from '../cql-cells.js';
export { translateError } from '../driver-errors.js';
export { createSchema } from '../prepare-keyspace.js';
export { contractOverCells } from './contract-over-cells.js';
export { LosingCells } from './losing-cells.js';
export { MemoryCells } from './memory-cells.js';
export { PrefixedCells } from './prefixed-cells.js';
