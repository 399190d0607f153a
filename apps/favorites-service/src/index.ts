/** The parts of a store node that apps/server runs. */
export { finishStoreNode, logListening, prepareStoreNode, runStoreNode } from './run-store-node.js';
export { startFailure } from './start-failure.js';
export type { StoreNodeOptions } from './store-node-options.js';
export { StoreNodeModule } from './store-node.module.js';
