/** `@triptych-queue/triptych/store`: embed a store node in your process, or connect to store nodes to read and write rows. */
import { requireRecentNode } from '@app/runtime';
import { type RunningNode, startNode as startUnchecked, type StartNodeOptions } from '@app/store/server';

export { type CallContext, type ConsistencyLevel, type NodeId, nodeId, TriptychError, type ZoneId, zoneId } from '@app/contracts';
export type { ListStore, RowReply, WriteRequest } from '@app/list-store';
export type { StoreNode, StoreNodeStats, Survival, TableSchema } from '@app/store';
export {
  connectListStore,
  type ListStoreConnection,
  type ListStoreConnectionOptions,
  type ListStoreState,
  whenReady,
} from '@app/store-client';
export type { ClusterMember, RunningNode, StartNodeOptions } from '@app/store/server';
export { type Clock, systemClock } from '@app/time';
export { type TlsNetwork, tlsNetwork, type TlsNetworkOptions } from '@app/wire';

/**
 * Starts a store node in this process, and resolves once the node is listening.
 * @throws TriptychError REQUEST_INVALID if a name is malformed, the layout is invalid, or `replicationFactor` has changed
 * @throws TriptychError STORE_FAILED if the data uses a table that is missing from `tables`
 * @throws Error if Node is older than 24, the data cannot be opened, or the node cannot listen
 */
export async function startNode(options: StartNodeOptions): Promise<RunningNode> {
  requireRecentNode('A store node');
  return startUnchecked(options);
}
