export { StoreModule } from './store.module.js';
export { StoreTransport } from './store-transport.js';
export { RUNNING_NODE } from './tokens.js';
