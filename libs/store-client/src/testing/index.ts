/** In-process store transports, for use in the tests of other packages. */
export { ClusterTransport } from './cluster-transport.js';
export type { Behaviour, SentCall } from './scripted-transport.js';
export { failing, itemsOf, scripted, ScriptedTransport } from './scripted-transport.js';
export { clientOf, type ClusterClient } from './client-of-cluster.js';
