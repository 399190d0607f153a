/** Waits for a new connection to learn the ring. Until then, all calls fail. */
import { waitUntil } from '@app/runtime';
import type { ListStoreConnection } from './connect-list-store.js';

const POLL_MS = 20;

/**
 * Resolves when the store is usable or `signal` is aborted.
 * @throws TriptychError with the reason if the store is still not ready after `timeoutMs` (default 10,000)
 */
export async function whenReady(
  connection: Pick<ListStoreConnection, 'obstacle'>,
  timeoutMs = 10_000,
  signal?: AbortSignal,
): Promise<void> {
  let notReady: ReturnType<typeof connection.obstacle>;
  await waitUntil(() => (notReady = connection.obstacle()) === null, {
    intervalMs: POLL_MS,
    timeoutMs,
    onTimeout: () => {
      throw notReady;
    },
    signal,
    onAbort: () => {},
  });
}
