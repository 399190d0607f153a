/** Waits for a new connection: until it knows the ring, all calls fail. */
import { setTimeout as delay } from 'node:timers/promises';
import { systemClock } from '@app/time';
import type { ListStoreConnection } from './connect-list-store.js';

const POLL_MS = 20;

/**
 * Settles once the store can be used, or `signal` is aborted.
 * @param timeoutMs how long to wait at most, default 10,000   @throws TriptychError with the obstacle that remains after that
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
