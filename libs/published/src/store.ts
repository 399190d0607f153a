/** `@triptych-queue/triptych/store`: embed a store node in your process, or connect to store nodes to read and write rows. */
import { detachMethods } from '@app/caller-context';
import { LIST_STORE_METHODS, type ListStore as WholeListStore } from '@app/list-store';
import { type RunningNode, startNode as startUnchecked, type StartNodeOptions } from '@app/store/server';
import { connectListStore as connect, type ListStoreConnectionOptions } from '@app/store-client';
import { outsideCallers } from '@app/time';

export { type CallContext, type ConsistencyLevel, type NodeId, nodeId, TriptychError, type ZoneId, zoneId } from '@app/contracts';
export type { ClearReply, ClearRequest, RowReply, WriteAllReply, WriteAllRequest, WriteRequest } from '@app/list-store';
export { UncertainBatch } from '@app/list-store';
export type { StoreNode, StoreNodeStats, Survival, TableSchema } from '@app/store';
export { type ListStoreConnection, type ListStoreConnectionOptions, type ListStoreState, whenReady } from '@app/store-client';
export type { ClusterMember, RunningNode, StartNodeOptions } from '@app/store/server';
export { type Clock, systemClock } from '@app/time';
export { type TlsNetwork, tlsNetwork, type TlsNetworkOptions } from '@app/wire';

type BatchMethod = 'writeAll' | 'clear';

/**
 * The operations on rows. The store of a connection always has `writeAll` and `clear`. They are optional here, so that an
 * implementation of this type for an earlier release remains valid.
 */
export type ListStore = Omit<WholeListStore, BatchMethod> & Partial<Pick<WholeListStore, BatchMethod>>;

/**
 * Starts a store node in this process, and resolves once the node is listening.
 * @throws TriptychError REQUEST_INVALID if a name is malformed, the layout is invalid, or `replicationFactor` has changed
 * @throws TriptychError STORE_FAILED if the data uses a table that is missing from `tables`
 * @throws Error if the data cannot be opened, or the node cannot listen
 */
export async function startNode(options: StartNodeOptions): Promise<RunningNode> {
  const running = await outsideCallers.runInAsyncScope(startUnchecked, null, options);
  detachMethods(running.node, ['list', 'get', 'prepare', 'prepareBatch', 'prepareAll', 'commit', 'commitAll', 'watch']);
  return running;
}

/** Connects a ListStore to a cluster over the wire protocol. Uses the real clock, randomness and network by default. */
export function connectListStore(options: ListStoreConnectionOptions): ReturnType<typeof connect> {
  const connection = outsideCallers.runInAsyncScope(connect, null, options);
  detachMethods(connection.store, [...LIST_STORE_METHODS, 'scan', 'prepare']);
  return connection;
}
