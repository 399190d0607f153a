import { unlessAborted } from '@app/runtime';
import { machineClock as clock } from './load/machine-clock.js';

/** Waits until `momentMs` on the machine's clock. Rejects with the reason of `signal` as soon as it is aborted. */
export function sleepUntil(momentMs: number, signal: AbortSignal): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const slept = new Promise<void>((resolve) => (timer = setTimeout(resolve, Math.max(0, momentMs - clock.monotonicMs()))));
  // A pending timer would keep the process from exiting.
  return unlessAborted(slept, signal).finally(() => clearTimeout(timer));
}
