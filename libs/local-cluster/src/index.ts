export { announcementOf } from './announcement.js';
export { cassandraOptionsOf } from './cassandra/cassandra-options.js';
export { layoutFor, openDataDirectory } from './data/data-directory.js';
export { restoreCluster } from './data/restore-cluster.js';
export { runCluster } from './run-cluster.js';
export { filmLoading } from './film-loading.js';
export { freePortBlock } from './plan/free-ports.js';
export { entriesIn } from './supervisor/entries.js';
export { Supervisor } from './supervisor/supervisor.js';
