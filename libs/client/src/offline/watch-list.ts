/**
 * Tells a listener of a whole list when to update. An update costs as much as the list is long, so the updates of a long list are spaced
 * out, and each covers all changes since the previous one.
 */
import type { Cancel, ClientClock } from '../core/index.js';
import type { AnyChange } from './change.js';
import type { QueueParts } from './offline-queue.js';

/** After an update, the next one waits 4 ms for every 200 entries and queued changes. */
const pauseMsAfter = (count: number): number => Math.floor(count / 200) * 4;
/** The pause is this many times longer while the queue only gets shorter, because the user has already seen those changes. */
const DRAIN_FACTOR = 10;

/** @param update receives the list's queued changes, and returns the number of entries that it has handled */
export function watchList(
  queued: QueueParts,
  name: string,
  clock: ClientClock,
  update: (changes: readonly AnyChange[]) => number,
): Cancel {
  const { known } = queued.copyOf(name);
  let last: readonly unknown[] = [];
  /** The changes to all lists at the last update. */
  let lastQueue: readonly AnyChange[] = [];
  let [updatedMs, pauseMs] = [0, 0];
  let cancelPause: Cancel = () => {};
  const check = (): void => {
    cancelPause();
    // Until the queue has been read, the list would lack the changes from before a restart.
    if (!queued.isLoaded()) return;
    const queue = queued.changes();
    const isDraining =
      queue.length < lastQueue.length && Object(queue[queue.length - 1]).id === lastQueue[lastQueue.length - 1]!.id;
    const waitMs = updatedMs + pauseMs * (isDraining ? DRAIN_FACTOR : 1) - clock.monotonicMs();
    if (pauseMs > 0 && waitMs > 0) return void (cancelPause = clock.after(Math.ceil(waitMs), check));
    const changes = queue.filter(({ list }) => list === name);
    const now = [known.edition, changes.length > 0 && queued.queue.status.isDelayed, ...changes.map(({ id }) => id)];
    if (now.length === last.length && now.every((each, at) => each === last[at])) return;
    [last, lastQueue] = [now, queue];
    pauseMs = pauseMsAfter(update(changes) + changes.length);
    updatedMs = clock.monotonicMs();
  };
  const stops = [queued.onChange(check), clock.after(0, check), () => cancelPause()];
  return () => stops.forEach((stop) => stop());
}
