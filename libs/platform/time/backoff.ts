/** Caps the exponent to prevent overflow. */
const DOUBLINGS_MAX = 50;

/**
 * Returns a retry delay in ms that doubles after each failure, up to `longestMs`. Half of the delay is random, so that callers
 * that failed together do not retry together (Brooker, "Exponential Backoff And Jitter", AWS 2015).
 * @param failures number of consecutive failures, >= 1
 * @param firstMs maximum delay after the first failure
 * @param draw a random number from 0 to 1. Pass 1 to disable jitter.
 */
export function backoffMs(failures: number, firstMs: number, longestMs: number, draw: number): number {
  return Math.min(longestMs, firstMs * 2 ** Math.min(failures - 1, DOUBLINGS_MAX)) * (0.5 + draw / 2);
}
