/** Runs a whole cluster on one machine. */
export { openDataDirectory } from './data/data-directory.js';
export { restoreCluster } from './data/restore-cluster.js';
export { runDevelopmentLoop } from './development/development-loop.js';
export { freePortBlock } from './plan/free-ports.js';
export { runCluster } from './run-cluster.js';
