/** Waits for a new connection to learn the ring. Until then, all calls fail. */
import { setTimeout as delay } from 'node:timers/promises';
import { systemClock } from '@app/time';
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
  const endMs = systemClock.monotonicMs() + timeoutMs;
  for (let obstacle = connection.obstacle(); obstacle !== null && !signal?.aborted; obstacle = connection.obstacle()) {
    if (systemClock.monotonicMs() > endMs) throw obstacle;
    await delay(POLL_MS);
  }
}
