/**
 * Starts a store node: opens its data, connects to its peers, and serves clients and peers over TCP.
 *
 *     const tables = [{ name: 'notes', siblings: 'latest', maxItemsPerRow: 1_000 }] as const;
 *     const running = await startNode({ zone: 'zone-a', directory: 'data', tables });
 *     ...
 *     await running.stop();
 *
 * Use `running.node` to read and write the rows that this node replicates (examples/store-node.ts). From another process, or if
 * there are more nodes than copies, use `connectListStore` from @app/store-client with the same tables and `running.address` as a
 * seed. That client routes each request to a replica, and retries.
 *
 * The example above is a single-node cluster. To span three zones, start a node in each zone with the same `members`:
 *
 *     const members = ['zone-a', 'zone-b', 'zone-c'].map((zone, i) => ({ zone, host: `10.0.0.${i + 1}`, port: 4000 }));
 *     await startNode({ zone: 'zone-a', directory: 'data', tables, members });
 */
import { firstValueFrom } from 'rxjs';
import { createNode, type RunningNode, type StartNodeOptions } from './create-node.js';

/**
 * Resolves once the node is listening. If the node cannot be created or cannot listen, the storage engine is closed again.
 * @throws TriptychError REQUEST_INVALID if a name is malformed, the layout is invalid, or `replicationFactor` has changed
 * @throws TriptychError STORE_FAILED if the data uses a table that is missing from `tables`
 * @throws the errors of `openLmdbEngine`, or a system error if the node cannot listen
 */
export async function startNode(options: StartNodeOptions): Promise<RunningNode> {
  const { messages, setPort, tenants: _, followerLags: __, ...running } = await createNode(options);
  const { server, address } = running;
  messages.serveDirectly(server);
  try {
    setPort(await firstValueFrom(server.listen(address)));
  } catch (error) {
    await running.stop(0);
    throw error;
  }
  return running;
}
