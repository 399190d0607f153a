/** The ListStore client for the built-in engine: replica selection, retries, hedging and session memory. */
export type {
  ListStoreConnection,
  ListStoreConnectionOptions,
  ListStoreState,
  NodeState,
} from './adapters/connect-list-store.js';
export { connectListStore } from './adapters/connect-list-store.js';
export type { LocalNode } from './adapters/direct-store-transport.js';
export { whenReadable } from './adapters/when-readable.js';
export { whenReady } from './adapters/when-ready.js';
export type { AttemptPolicy } from './attempt-plan.js';
export { causalSessionMemory } from './causal-session-memory.js';
export { FirstReads } from './first-reads.js';
export { PlacedRing } from './placed-ring.js';
export type { ListStorePolicy } from './list-store-policy.js';
export type { AttemptStats, ReplicatedListStoreOptions } from './replica-calls.js';
export type { WriteReply } from './write-item.js';
export { defaultListStorePolicy } from './list-store-policy.js';
export { ReplicatedListStore } from './replicated-list-store.js';
export type { RingPolicy, RingView } from './ring-view.js';
export type { NodeAddress, StoreTransport } from './store-transport.js';
export type { WatchPolicy } from './watch-run.js';
