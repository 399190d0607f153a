/** The device client with an offline queue. It is a separate bundle, which has its own copy of the client. See docs/use/offline.md. */
import { clientOver } from '../client.js';
import { platformPorts } from '../platform-ports.js';
import type { Client } from '../interfaces.js';
import type { ListChange, OfflineClient, OfflineOptions, OfflineQueue } from './interfaces.js';
import { offlineClientOver } from './offline-client.js';
import { platformOfflinePorts } from './ports.js';

/**
 * Creates a device client with an offline queue. It follows the favorites and each declared list from their first use until it is closed.
 * @throws ClientError if an option is invalid, or there is no storage
 */
export function createOfflineClient<Other extends ListChange = never>(
  options: OfflineOptions<Other>,
): Client & { readonly queue: OfflineQueue<Other> };
export function createOfflineClient(options: OfflineOptions): OfflineClient;
export function createOfflineClient(options: OfflineOptions): OfflineClient {
  const parts = clientOver(options, (urls) => platformPorts(urls, options));
  return offlineClientOver(parts, platformOfflinePorts(parts.ports, options), options);
}

export { ClientError } from '../client-error.js';
export type {
  Conflict,
  ListChange,
  OfflineClient,
  OfflineOptions,
  OfflineQueue,
  QueuedChange,
  QueueStatus,
  QueueStorage,
} from './interfaces.js';
