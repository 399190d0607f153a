/** Connects gateways and commands to the built-in engine, to Cassandra, or to both during a migration. */
export { type ConfiguredEngine, configuredEngine } from './configured-engine.js';
export { type ListEngine, openCassandra } from './list-engine.js';
export { migrationObstacle } from './outside-migration.js';
