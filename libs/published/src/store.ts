/** `@triptych-queue/triptych/store`: embed a store node in your process, or connect to store nodes to read and write rows. */
export { type CallContext, type ConsistencyLevel, type NodeId, nodeId, TriptychError, type ZoneId, zoneId } from '@app/contracts';
export type { ListStore, RowReply, WriteRequest } from '@app/list-store';
export type { StoreNode, StoreNodeStats, Survival, TableSchema } from '@app/store';
export { type ClusterMember, type RunningNode, startNode, type StartNodeOptions } from '@app/store/server';
export {
  connectListStore,
  type ListStoreConnection,
  type ListStoreConnectionOptions,
  type ListStoreState,
  whenReady,
} from '@app/store-client';
export { type Clock, systemClock } from '@app/time';
export { tlsNetwork, type TlsNetwork, type TlsNetworkOptions } from '@app/wire';
