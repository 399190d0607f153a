import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Returns a function to await before each request, which keeps all its callers together at or below a rate.
 * @param perS requests per second, or undefined for no limit
 */
export function pace(perS: number | undefined): () => Promise<void> {
  let nextMs = 0;
  return async () => {
    if (perS === undefined) return;
    const nowMs = performance.now();
    const dueMs = Math.max(nextMs, nowMs);
    nextMs = dueMs + 1_000 / perS;
    if (dueMs > nowMs) await sleep(dueMs - nowMs);
  };
}
