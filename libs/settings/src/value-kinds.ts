/** What the value of a setting may be. Values are stored as text, which people can read and later releases can still understand. */
import type { ConsistencyLevel } from '@app/contracts';

export interface ValueKind<T> {
  /** Completes the sentence "expected ...". */
  readonly expected: string;
  /** Undefined if the text is something else. */
  read(text: string): T | undefined;
  /** The shortest text that is read as this value. */
  write(value: T): string;
}

/** The levels of a request that names none itself. Without any: the table's own. */
export interface Levels {
  readonly level?: ConsistencyLevel;
  readonly fallback?: ConsistencyLevel;
}

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000 };

/** Whole milliseconds, both bounds included. */
export function duration(leastMs: number, mostMs: number): ValueKind<number> {
  const write = (ms: number): string => (ms % 1_000 === 0 ? `${ms / 1_000}s` : `${ms}ms`);
  return {
    expected: `a time from ${write(leastMs)} to ${write(mostMs)}, such as 1500ms or 2s`,
    read(text) {
      const [, count = '', unit = ''] = /^(\d+(?:\.\d+)?) ?(ms|s|m)$/i.exec(text) ?? [];
      const ms = Math.round(Number(count) * (UNIT_MS[unit.toLowerCase()] ?? NaN));
      return ms >= leastMs && ms <= mostMs ? ms : undefined;
    },
    write,
  };
}

/** A rate of requests. `none` is Infinity. */
export function requestsPerSecond(most: number): ValueKind<number> {
  return {
    expected: `a whole number of requests a second from 1 to ${most}, or none for no limit`,
    read(text) {
      if (/^none$/i.test(text)) return Infinity;
      const value = /^\d{1,9}$/.test(text) ? Number(text) : 0;
      return value >= 1 && value <= most ? value : undefined;
    },
    write: (value) => (value === Infinity ? 'none' : String(value)),
  };
}

/** A share or a factor, as a number: 5% is 0.05. At most two decimals of a percent. */
export function percent(least: number, most: number): ValueKind<number> {
  return {
    expected: `a percentage from ${least}% to ${most}%`,
    read(text) {
      const [, digits = ''] = /^(\d{1,4}(?:[.,]\d{1,2})?) ?%$/.exec(text) ?? [];
      const value = digits === '' ? NaN : Number(digits.replace(',', '.'));
      return value >= least && value <= most ? value / 100 : undefined;
    },
    write: (value) => `${Number((100 * value).toFixed(2))}%`,
  };
}

/** One of some words. */
export function choice<Word extends string>(...words: readonly Word[]): ValueKind<Word> {
  return {
    expected: `${words.slice(0, -1).join(', ')} or ${words.at(-1)}`,
    read: (text) => words.find((word) => word === text.toLowerCase()),
    write: (value) => value,
  };
}

/** A consistency level and an optional fallback, as in the header `Consistency`. */
export function levels(...allowed: readonly ConsistencyLevel[]): ValueKind<Levels> {
  const names = allowed.map((level) => level.toLowerCase());
  return {
    expected: `${names.slice(0, -1).join(', ')} or ${names.at(-1)}, and after a comma another one to fall back to, if wanted`,
    read(text) {
      const [level, fallback, ...more] = text
        .split(',')
        .map((name) => allowed.find((each) => each === name.trim().toUpperCase()) ?? null);
      if (!level || fallback === null || more.length > 0) return undefined;
      return fallback === undefined ? { level } : { level, fallback };
    },
    write: ({ level = 'QUORUM', fallback }) => [level, fallback ?? []].flat().join(', ').toLowerCase(),
  };
}
