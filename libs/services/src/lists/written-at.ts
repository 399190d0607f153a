/** The end of 9999, the last four-digit year. Clamping to it keeps a wrong clock from making a list unreadable. */
const LAST_MS = 253_402_300_799_999;
const HOUR_MS = 3_600_000;

/** Caches the last formatted hour. Most dates share it, and `toISOString` is several times slower. */
let lastHour = -1;
let upToHour = '';
const MINUTES = Array.from({ length: 60 }, (_, minute) => `${String(minute).padStart(2, '0')}:`);
const SECONDS = Array.from({ length: 60 }, (_, second) => `${String(second).padStart(2, '0')}.`);
const MILLISECONDS = Array.from({ length: 1_000 }, (_, ms) => `${String(ms).padStart(3, '0')}Z`);

/**
 * Formats a store timestamp as ISO 8601, in UTC, with milliseconds.
 * @param writtenAtMs ms since 1970, clamped to the years 1970 to 9999
 */
export function isoOf(writtenAtMs: number): string {
  const ms = Math.min(Math.max(Math.floor(writtenAtMs), 0), LAST_MS);
  const hour = Math.floor(ms / HOUR_MS);
  if (hour !== lastHour) {
    lastHour = hour;
    upToHour = new Date(ms).toISOString().slice(0, 14);
  }
  const inHour = ms - hour * HOUR_MS;
  const seconds = Math.floor(inHour / 1_000);
  const minutes = Math.floor(seconds / 60);
  // Unlike `+`, `join` returns a flat string. At the first other string, `JSON.stringify` leaves its fast path.
  return [upToHour, MINUTES[minutes], SECONDS[seconds - minutes * 60], MILLISECONDS[inHour - seconds * 1_000]].join('');
}
