import { UsageError } from './command-error.js';

const UNITS_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/**
 * Converts `60s`, `15m`, `12h` or `30d` to milliseconds.
 * @throws UsageError naming the option, if the text is zero or has another form
 */
export function readDuration(option: string, text: string): number {
  const [, count = '', unit = ''] = /^(\d{1,6})([smhd])$/.exec(text) ?? [];
  const ms = Number(count) * (UNITS_MS[unit] ?? 0);
  if (ms > 0) return ms;
  throw new UsageError(`${option} is ${JSON.stringify(text)}: expected a duration such as 60s, 15m, 12h or 30d`);
}

/** Writes a whole number of seconds in the form that `readDuration` reads, with the largest unit that divides it. */
export function durationText(ms: number): string {
  const [unit, unitMs] = Object.entries(UNITS_MS).findLast(([, size]) => ms % size === 0) ?? ['s', 1_000];
  return `${ms / unitMs}${unit}`;
}
