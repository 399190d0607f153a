/**
 * Tells a listener of a whole list when to update. An update costs as much as the list is long, so the updates of a long list are spaced
 * out, and each covers all changes since the previous one.
 */
import type { Cancel, ClientClock } from '../core/index.js';
import type { AnyChange } from './change.js';
import type { QueueParts } from './offline-queue.js';

/** After an update, the next one waits 4 ms for every 200 entries and queued changes. */
const pauseMsAfter = (count: number): number => Math.floor(count / 200) * 4;

/** @param update receives the list's queued changes, and returns the number of entries that it has handled */
export function watchList(
  queued: QueueParts,
  name: string,
  clock: ClientClock,
  update: (changes: readonly AnyChange[]) => number,
): Cancel {
  const { known } = queued.copyOf(name);
  let last: readonly unknown[] = [];
  let cancelPause: Cancel | null = null;
  let isStopped = false;
  const check = (): void => {
    // Until the queue has been read, the list would lack the changes from before a restart.
    if (cancelPause || !queued.isLoaded()) return;
    const changes = queued.changes().filter(({ list }) => list === name);
    const now = [known.edition, changes.length > 0 && queued.queue.status.isDelayed, ...changes.map(({ id }) => id)];
    if (now.length === last.length && now.every((each, at) => each === last[at])) return;
    last = now;
    const pauseMs = pauseMsAfter(update(changes) + changes.length);
    if (pauseMs > 0 && !isStopped && !cancelPause) cancelPause = clock.after(pauseMs, () => ((cancelPause = null), check()));
  };
  const stops = [queued.onChange(check), clock.after(0, check), () => cancelPause && cancelPause()];
  return () => {
    isStopped = true;
    stops.forEach((stop) => stop());
  };
}
