/** Limits how fast, and at what time of day, lists are read, because the source is serving devices at the same time. */
import { pause } from '@app/circuit';
import { type Clock, RateLimit } from '@app/time';
import { defer, type Observable, of } from 'rxjs';

export interface Pace {
  /** Default: no limit. */
  readonly listsPerSecond?: number;
  /** The daily window in which lists are read, in minutes since local midnight. It may span midnight. Default: all day. */
  readonly between?: { readonly from: number; readonly to: number };
  /** The number of parts that are processed concurrently. It is also the number of concurrent lists within each part. */
  readonly workers: number;
}

const DAY_MINUTES = 24 * 60;

/** Returns the time until the window opens, or 0 if it is open at this minute of the day. */
export function waitMs(between: Pace['between'], minute: number): number {
  if (between === undefined) return 0;
  const since = (minute - between.from + DAY_MINUTES) % DAY_MINUTES;
  const length = (between.to - between.from + DAY_MINUTES) % DAY_MINUTES;
  return since < length ? 0 : 60_000 * (DAY_MINUTES - since);
}

/** Returns a function whose Observable emits when the next list may be read. */
export function permitsOf({ listsPerSecond = Infinity, between }: Pace, clock: Clock): () => Observable<unknown> {
  const rate = new RateLimit(listsPerSecond);
  return () =>
    defer(() => {
      const nowMs = clock.monotonicMs();
      const now = new Date(clock.wallMs());
      const closedMs = waitMs(between, 60 * now.getHours() + now.getMinutes());
      const delayMs = closedMs + rate.reserve(1, nowMs + closedMs);
      return delayMs > 0 ? pause(clock, delayMs) : of(null);
    });
}
