/** The type of a setting's value. Values are stored as text, so that both people and later releases can read them. */
import {
  CACHE_NODES_EXPECTED,
  type CacheNodeAddress,
  type ConsistencyLevel,
  LEVEL_ALIASES,
  ID_PATTERN,
  readCacheNodes,
  writeCacheNodes,
} from '@app/contracts';

export interface ValueKind<T> {
  /** Completes the sentence "expected ...". */
  readonly expected: string;
  /** Parses the text. Returns undefined if it is invalid. */
  read(text: string): T | undefined;
  /** Returns the shortest text that parses to this value. */
  write(value: T): string;
}

/** Default levels for a request that specifies none. If empty, the table's level applies. */
export interface Levels {
  readonly level?: ConsistencyLevel;
  readonly fallback?: ConsistencyLevel;
}

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** A duration in whole milliseconds. Both bounds are inclusive. */
export function duration(leastMs: number, mostMs: number): ValueKind<number> {
  const write = (ms: number): string => {
    const unit = ['d', 'h', 's'].find((name) => ms % UNIT_MS[name]! === 0) ?? 'ms';
    return `${ms / UNIT_MS[unit]!}${unit}`;
  };
  const example = mostMs < 2_000 ? '50ms' : mostMs < UNIT_MS['d']! ? '1500ms or 2s' : '12h or 3d';
  return {
    expected: `a duration from ${write(leastMs)} to ${write(mostMs)}, such as ${example}`,
    read(text) {
      const [, count = '', unit = ''] = /^(\d+(?:\.\d+)?) ?(ms|s|m|h|d)$/i.exec(text) ?? [];
      const ms = Math.round(Number(count) * (UNIT_MS[unit.toLowerCase()] ?? NaN));
      return ms >= leastMs && ms <= mostMs ? ms : undefined;
    },
    write,
  };
}

/** A request rate. `none` is parsed as Infinity. */
export function requestsPerSecond(most: number): ValueKind<number> {
  return {
    expected: `a whole number of requests per second from 1 to ${most}, or none for no limit`,
    read(text) {
      if (/^none$/i.test(text)) return Infinity;
      const value = /^\d{1,9}$/.test(text) ? Number(text) : 0;
      return value >= 1 && value <= most ? value : undefined;
    },
    write: (value) => (value === Infinity ? 'none' : String(value)),
  };
}

/** A data rate, written in MB/s and parsed as bytes per second. `none` is parsed as Infinity. */
export const byteRate: ValueKind<number> = {
  expected: 'a rate from 0.1MB/s to 10000MB/s, such as 50MB/s, or none for no limit',
  read(text) {
    if (/^none$/i.test(text)) return Infinity;
    // The B is case-sensitive, because Mb/s means megabits.
    const [, digits = ''] = /^(\d{1,5}(?:[.,]\d{1,2})?) ?[Mm]B(?:\/[sS])?$/.exec(text) ?? [];
    const megabytes = Number(digits.replace(',', '.'));
    return megabytes >= 0.1 && megabytes <= 10_000 ? Math.round(megabytes * 1e6) : undefined;
  },
  write: (value) => (value === Infinity ? 'none' : `${value / 1e6}MB/s`),
};

const UNIT_BYTES: Readonly<Record<string, number>> = { TB: 1e12, GB: 1e9, MB: 1e6, kB: 1e3 };

/** A size in whole kilobytes, parsed as bytes. `none` is parsed as Infinity. */
export const byteSize: ValueKind<number> = {
  expected: 'a size from 1kB to 1000TB, such as 500MB or 2GB, or none for no limit',
  read(text) {
    if (/^none$/i.test(text)) return Infinity;
    const [, digits = '', unit = ''] = /^(\d+(?:\.\d+)?) ?([kmgt]b)$/i.exec(text) ?? [];
    const bytes = 1e3 * Math.round((Number(digits) * (UNIT_BYTES[unit.toUpperCase()] ?? 1e3)) / 1e3);
    return bytes >= 1e3 && bytes <= 1e15 ? bytes : undefined;
  },
  write(bytes) {
    const [unit, size] = Object.entries(UNIT_BYTES).find(([, each]) => bytes % each === 0) ?? [];
    return size === undefined ? 'none' : `${bytes / size}${unit}`;
  },
};

export const cacheNodes: ValueKind<readonly CacheNodeAddress[]> = {
  expected: CACHE_NODES_EXPECTED,
  read: readCacheNodes,
  write: writeCacheNodes,
};

export const zoneNames: ValueKind<readonly string[]> = {
  expected: 'zone names separated by commas, or none',
  read(text) {
    const zones = /^none$/i.test(text) ? [] : text.split(',').map((zone) => zone.trim());
    return zones.every((zone) => ID_PATTERN.test(zone)) ? zones : undefined;
  },
  write: (zones) => zones.join(',') || 'none',
};

/** A whole number from 1 to `most`. */
export function count(most: number): ValueKind<number> {
  return {
    expected: `a whole number from 1 to ${most}`,
    read: (text) => (/^[1-9]\d{0,8}$/.test(text) && Number(text) <= most ? Number(text) : undefined),
    write: String,
  };
}

/** A percentage with at most two decimals, parsed as a fraction: 5% is 0.05. */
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

/** One of a fixed set of words. */
export function choice<Word extends string>(...words: readonly Word[]): ValueKind<Word> {
  return {
    expected: `${words.slice(0, -1).join(', ')} or ${words.at(-1)}`,
    read: (text) => words.find((word) => word === text.toLowerCase()),
    write: (value) => value,
  };
}

/** Accepts one of two words: `yes` is parsed as true, and `no` as false. */
export function toggle(yes: string, no: string): ValueKind<boolean> {
  const words = choice(yes, no);
  return {
    expected: words.expected,
    read: (text) => (words.read(text) === undefined ? undefined : words.read(text) === yes),
    write: (value) => (value ? yes : no),
  };
}

/** A consistency level and an optional fallback, as in the `Consistency` header. */
export function levels(...allowed: readonly ConsistencyLevel[]): ValueKind<Levels> {
  const names = allowed.map((level) => level.toLowerCase());
  return {
    expected: `${names.slice(0, -1).join(', ')} or ${names.at(-1)}, optionally followed by a comma and a fallback level`,
    read(text) {
      const [level, fallback, ...more] = text
        .split(',')
        .map((name) => name.trim().toUpperCase())
        .map((name) => allowed.find((each) => each === (LEVEL_ALIASES.get(name) ?? name)) ?? null);
      if (!level || fallback === null || more.length > 0) return undefined;
      return fallback === undefined ? { level } : { level, fallback };
    },
    write: ({ level = 'QUORUM', fallback }) => [level, fallback ?? []].flat().join(', ').toLowerCase(),
  };
}

/** The time within which deleted items leave the disk. */
export const purgeLimit = duration(10_000, 365 * UNIT_MS['d']!);
