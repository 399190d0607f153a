/** Lets a command wait for nodes that are connected but syncing, or for a machine that is too busy to finish its first reads in time. */
import { waitUntil } from '@app/runtime';
import { systemClock } from '@app/time';
import type { ListStoreConnection } from './connect-list-store.js';

const POLL_MS = 20;
/** Longer than the check of first-reads.ts waits without progress. */
const PROGRESS_TIMEOUT_MS = 90_000;

/** Like `whenReady`, but waits beyond `timeoutMs` as long as more lists become readable. */
export async function whenReadable(
  connection: Pick<ListStoreConnection, 'obstacle'>,
  timeoutMs = 10_000,
  signal?: AbortSignal,
): Promise<void> {
  let deadlineMs = systemClock.monotonicMs() + timeoutMs;
  let lastPercent = -1;
  const isReady = (): boolean => {
    const unavailable = connection.obstacle();
    if (unavailable === null) return true;
    const nowMs = systemClock.monotonicMs();
    const percent = unavailable.code === 'STORE_NOT_SYNCED' ? Number(unavailable.details['percent']) : NaN;
    if (percent > lastPercent) [lastPercent, deadlineMs] = [percent, Math.max(deadlineMs, nowMs + PROGRESS_TIMEOUT_MS)];
    if (nowMs >= deadlineMs) throw unavailable;
    return false;
  };
  await waitUntil(isReady, { intervalMs: POLL_MS, signal, onAbort: () => {} });
}
