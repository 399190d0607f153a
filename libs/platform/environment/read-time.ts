/** Parses times from user input. It accepts RFC 3339 and the variants that databases and logs print. */

export const TIME_EXPECTED =
  'a date and time of day, such as 2026-12-24T18:00:00Z (the date must exist; omit the Z for local time)';

const DATE_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)? ?(.*)$/i;
/** A time zone name may follow an offset, as in Go's output. Without an offset, any name except UTC is ambiguous. */
const ZONE = /^(?:Z|UTC|GMT|([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{2,5})?)$/i;

/** Returns Unix time in ms, or undefined if the text is malformed or the time does not exist, such as 30 February. */
export function readTime(text: string): number | undefined {
  const [, date, time, seconds = '00', fraction = '0', zone = ''] = DATE_TIME.exec(text.trim()) ?? [];
  if (date === undefined) return undefined;
  // Date.parse would roll an invalid day over into the next month.
  if (!new Date(`${date}T00:00:00Z`).toJSON()?.startsWith(date)) return undefined;
  const wallClock = `${date}T${time}:${seconds}.${fraction}`;
  const ms = zone === '' ? localTime(wallClock) : zonedTime(wallClock, zone);
  return Number.isNaN(ms) ? undefined : ms;
}

/** Returns NaN for a time that is skipped when daylight saving time begins. */
function localTime(wallClock: string): number {
  const local = new Date(wallClock);
  const asUtc = new Date(`${wallClock}Z`);
  return local.getHours() === asUtc.getUTCHours() && local.getMinutes() === asUtc.getUTCMinutes() ? local.getTime() : NaN;
}

function zonedTime(wallClock: string, zone: string): number {
  const [whole, hours = '+00', minutes = '00'] = ZONE.exec(zone) ?? [];
  return whole === undefined ? NaN : Date.parse(`${wallClock}${hours}:${minutes}`);
}
