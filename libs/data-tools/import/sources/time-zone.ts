/// <reference lib="esnext.temporal" />
/** Converts local times in a named time zone to UTC. Only commands run this code, so it can use Temporal from the pinned Node. */
import { quoted, SourceError } from './source-error.js';

export interface TimeZone {
  /**
   * Returns the time in ms since 1970. For a local time that occurs twice, returns the first occurrence.
   * @param localMs the local time, read as if it were UTC
   */
  toUtc(localMs: number): number;
}

/** @throws SourceError unless `name` is a known time zone, such as Europe/Berlin */
export function timeZoneOf(name: string | undefined): TimeZone | undefined {
  if (name === undefined) return undefined;
  try {
    const { timeZoneId } = new Temporal.ZonedDateTime(0n, name);
    return { toUtc: (localMs) => wallClockOf(localMs).toZonedDateTime(timeZoneId).epochMilliseconds };
  } catch {
    throw new SourceError(`--time-zone ${quoted(name)} is unknown: expected a name such as Europe/Berlin`);
  }
}

const wallClockOf = (ms: number): Temporal.PlainDateTime =>
  Temporal.Instant.fromEpochMilliseconds(ms).toZonedDateTimeISO('UTC').toPlainDateTime();
