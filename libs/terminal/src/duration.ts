import { CommandError } from './command-error.js';

const UNITS_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Reads 60s, 15m, 12h or 30d as ms. @throws CommandError, naming the option, if it is something else or 0 */
export function readDuration(option: string, text: string): number {
  const [, count = '', unit = ''] = /^(\d{1,6})([smhd])$/.exec(text) ?? [];
  const ms = Number(count) * (UNITS_MS[unit] ?? 0);
  if (ms > 0) return ms;
  throw new CommandError(`${option} is ${JSON.stringify(text)}: expected a time such as 60s, 15m, 12h or 30d`);
}
