/** Converts local times in a named time zone to UTC. */
import { quoted, SourceError } from './source-error.js';

const HOUR_MS = 3_600_000;

export class TimeZone {
  readonly #format: Intl.DateTimeFormat;
  /** Caches offsets per quarter of an hour, because formatting is slow and dates tend to be close together. */
  readonly #offsets = new Map<number, number>();

  /** @throws SourceError unless `name` is a known time zone, such as Europe/Berlin */
  constructor(name: string) {
    this.#format = formatIn(name);
  }

  /**
   * Returns the time in ms since 1970. For a local time that occurs twice, returns the first occurrence.
   * @param localMs the local time, read as if it were UTC
   */
  toUtc(localMs: number): number {
    const early = localMs - this.#offsetAt(localMs - 24 * HOUR_MS);
    const late = localMs - this.#offsetAt(localMs + 24 * HOUR_MS);
    return early + this.#offsetAt(early) === localMs ? early : late + this.#offsetAt(late) === localMs ? late : early;
  }

  #offsetAt(ms: number): number {
    const hour = Math.floor(ms / (HOUR_MS / 4));
    let offset = this.#offsets.get(hour);
    if (offset === undefined) {
      const startMs = hour * (HOUR_MS / 4);
      const part = Object.fromEntries(this.#format.formatToParts(startMs).map(({ type, value }) => [type, Number(value)]));
      offset = Date.UTC(part['year']!, part['month']! - 1, part['day'], part['hour'], part['minute'], part['second']) - startMs;
      if (this.#offsets.size > 100_000) this.#offsets.clear();
      this.#offsets.set(hour, offset);
    }
    return offset;
  }
}

export const timeZoneOf = (name: string | undefined): TimeZone | undefined =>
  name === undefined ? undefined : new TimeZone(name);

function formatIn(timeZone: string): Intl.DateTimeFormat {
  const date = { year: 'numeric', month: 'numeric', day: 'numeric' } as const;
  const time = { hourCycle: 'h23', hour: 'numeric', minute: 'numeric', second: 'numeric' } as const;
  try {
    return new Intl.DateTimeFormat('en', { timeZone, ...date, ...time });
  } catch {
    throw new SourceError(`--time-zone ${quoted(timeZone)} is unknown: expected a name such as Europe/Berlin`);
  }
}
