/**
 * Repeats a read of shared state whenever the state may have changed. A hint carries no data and can be lost, so the read is also
 * repeated on a timer: rarely while hints arrive, and at the caller's interval while they cannot. See "Learning of shared state" in
 * docs/internals/architecture.md.
 */
import type { RowKey } from '@app/contracts';
import { type Cancel, type Clock, pollTimers } from '@app/time';
import { defer, EMPTY, Observable, type Subscription } from 'rxjs';

/** The interval of the reads that make up for a lost hint. */
export const HEAL_EVERY_MS = 30_000;

export interface HintedRead {
  /** From `ListStore.hints`. Without it, the read is polled. */
  readonly hints$?: Observable<boolean> | undefined;
  /** Further reasons to read, such as a write by this process. */
  readonly wake$?: Observable<unknown> | undefined;
  readonly clock: Pick<Clock, 'after' | 'activity'>;
  /** The pause between reads while hints cannot arrive. */
  readonly pollMs: number;
  /** Replaces `pollMs` in an idle process. See `pollTimers`. */
  readonly idlePollMs?: number | undefined;
  /** The pause after a failed read. Defaults to `pollMs`. */
  readonly retryMs?: number | undefined;
}

/** Returns the hints for some rows of a store, which may not support hints. */
export const hintsOf = (
  store: { readonly hints?: ((rows: readonly RowKey[]) => Observable<boolean>) | undefined },
  rows: readonly RowKey[],
): Observable<boolean> => defer(() => store.hints?.(rows) ?? EMPTY);

/**
 * Runs `read` at once, and again after each hint, and emits its values. Reads never overlap: the hints that arrive during a read
 * cause one more. Never fails or completes. Unsubscribing cancels the read in flight.
 */
export function readOnHints<T>(
  { hints$, wake$, clock, pollMs, idlePollMs = 0, retryMs = pollMs }: HintedRead,
  read: () => Observable<T>,
): Observable<T> {
  return new Observable<T>((subscriber) => {
    let isHinted = false;
    // Starts as true, so that hints which arrive synchronously do not begin the first read.
    let isReading = true;
    let isDue = false;
    let reading: Subscription | undefined;
    let cancelTimer: Cancel = () => {};

    const readIn = (delayMs: number, timers: Pick<Clock, 'after'>): void => {
      cancelTimer = timers.after(delayMs, begin);
    };
    const end = (hasFailed: boolean): void => {
      isReading = false;
      if (subscriber.closed) return;
      if (isDue) readIn(0, clock);
      else if (hasFailed) readIn(retryMs, pollTimers(clock));
      else if (isHinted) readIn(Math.max(pollMs, HEAL_EVERY_MS), pollTimers(clock, idlePollMs));
      else readIn(pollMs, pollTimers(clock, idlePollMs));
    };
    const begin = (): void => {
      cancelTimer();
      isReading = true;
      isDue = false;
      reading = defer(read).subscribe({
        next: (value) => subscriber.next(value),
        error: () => end(true),
        complete: () => end(false),
      });
      if (subscriber.closed) reading.unsubscribe();
    };
    const wake = (): void => {
      if (isReading) isDue = true;
      else begin();
    };

    subscriber.add(
      hints$?.subscribe((isWaiting) => {
        isHinted = isWaiting;
        wake();
      }),
    );
    subscriber.add(wake$?.subscribe(wake));
    begin();
    return () => {
      cancelTimer();
      reading?.unsubscribe();
    };
  });
}
