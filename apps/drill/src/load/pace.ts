import { setTimeout as sleep } from 'node:timers/promises';
import { RateLimit } from '@app/time';

/**
 * Returns a function to await before each request, which keeps all its callers together at or below a rate.
 * @param perS requests per second, or undefined for no limit
 */
export function pace(perS: number | undefined): () => Promise<void> {
  const rate = new RateLimit(perS ?? Infinity);
  return async () => {
    const waitMs = rate.reserve(1, performance.now());
    if (waitMs > 0) await sleep(waitMs);
  };
}
