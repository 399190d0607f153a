/** How fast lists are read, and at what time of the day: the source serves devices meanwhile. */
import { pause } from '@app/circuit';
import type { Clock } from '@app/time';
import { defer, type Observable, of } from 'rxjs';
import { CommandError } from '@app/terminal';

export interface Pace {
  /** Lists a second; Infinity: as fast as the stores answer. */
  readonly perSecond: number;
  /** Minutes of the day, local time, between which lists are copied; null: always. It may span midnight. */
  readonly between: { readonly from: number; readonly to: number } | null;
}

const DAY_MINUTES = 24 * 60;

/** @throws CommandError for texts that are no rate or no times */
export function paceOf(rate: string | undefined, between: string | undefined): Pace {
  const perSecond = rate === undefined ? Infinity : Number(rate);
  if (!(perSecond > 0)) throw new CommandError(`--rate is ${JSON.stringify(rate)}: expected a number of lists a second`);
  if (between === undefined) return { perSecond, between: null };
  const [from, to, ...more] = between.split('-').map(minuteOf);
  if (from === undefined || to === undefined || from === null || to === null || from === to || more.length > 0) {
    throw new CommandError(`--between is ${JSON.stringify(between)}: expected two times of the day, such as 22:00-06:00`);
  }
  return { perSecond, between: { from, to } };
}

function minuteOf(text: string): number | null {
  const [, hour, minute] = /^\s*(\d{1,2}):(\d{2})\s*$/.exec(text) ?? [];
  return hour === undefined || Number(hour) > 23 || Number(minute) > 59 ? null : 60 * Number(hour) + Number(minute);
}

/** How long copying has to wait, ms. @param minute of the day now */
export function waitMs({ between }: Pace, minute: number): number {
  if (between === null) return 0;
  const since = (minute - between.from + DAY_MINUTES) % DAY_MINUTES;
  const length = (between.to - between.from + DAY_MINUTES) % DAY_MINUTES;
  return since < length ? 0 : 60_000 * (DAY_MINUTES - since);
}

/** For `CopyPorts`: emits when the next list may be read. */
export function turnsOf(pace: Pace, clock: Clock): () => Observable<unknown> {
  let nextMs = 0;
  return () =>
    defer(() => {
      const nowMs = clock.monotonicMs();
      const now = new Date(clock.wallMs());
      const closedMs = waitMs(pace, 60 * now.getHours() + now.getMinutes());
      const dueMs = Math.max(nowMs + closedMs, nextMs);
      nextMs = dueMs + 1_000 / pace.perSecond;
      return dueMs > nowMs ? pause(clock, dueMs - nowMs) : of(null);
    });
}
