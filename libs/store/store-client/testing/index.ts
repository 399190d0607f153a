/** In-process store transports, for use in the tests of other packages. */
export { ClusterTransport } from './cluster-transport.js';
export { failing, itemsOf, scripted } from './scripted-transport.js';
export { clientOf } from './client-of-cluster.js';
export { type Gateway, TokenDevice } from './token-device.js';
