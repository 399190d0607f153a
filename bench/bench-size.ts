/** The sizes of the bench: the full one, and a small one with which `npm test` runs every part. */
import { parseArgs } from 'node:util';

const SIZES = {
  seconds: [4, 0.3],
  rounds: [5, 1],
  /**
   * Warm-up of each server over all its loads, s. Nine processes that share a load need most of a minute to compile their code, and
   * cost a fifth more until then; in production that happens once in months.
   */
  warmSeconds: [60, 0.3],
  /** Load before each measurement that does not count, s: at first the processor's caches still hold the previous server's data. */
  settleSeconds: [3, 0],
  inFlight: [64, 8],
  /** Number of lists that are read, and of those that are added to. */
  users: [500, 20],
  nodesPerZone: [2, 1],
  /** Zones of clusters that are started for a single part; the shared cluster has three. */
  ownZones: [3, 1],
  /** How long a replica is down, s, and the rate of adds. */
  awaySeconds: [60, 1],
  addsPerSecond: [500, 50],
  /** Requests a second of all users but the noisy one: a tenth of the peak of two cores, which busy ones can still serve. */
  othersPerSecond: [100, 20],
  starts: [3, 1],
  favorites: [1_000_000, 2_000],
  /** Users of the two clusters that are compared, with one favorite each. */
  fewUsers: [1_000, 20],
  manyUsers: [1_000_000, 200],
  /** Wait before memory is measured, s: a process starts to return memory after five idle minutes, and takes half a minute for it. */
  idleSeconds: [360, 0],
} as const;
type SizeName = keyof typeof SIZES;
export type BenchSize = Readonly<Record<SizeName, number>>;

export interface BenchOptions {
  readonly size: BenchSize;
  readonly isSmall: boolean;
  readonly only: readonly string[] | null;
  readonly write: boolean;
  readonly json: string | null;
  readonly givenOptions: string;
}

const optionOf = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

const NAMES = Object.keys(SIZES) as SizeName[];
export const SIZE_OPTIONS: readonly string[] = NAMES.map((name) => `--${optionOf(name)}`);

/** @param args `--seconds 3 --many-users 1000 --only start,disk --small --write --json file` */
export function benchOptions(args: readonly string[]): BenchOptions {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const named = Object.fromEntries(NAMES.map((name) => [optionOf(name), text]));
  const { values } = parseArgs({ args: [...args], options: { only: text, json: text, write: flag, small: flag, ...named } });
  const besideWrite = Object.keys(values).find((name) => !['write', 'json', 'only'].includes(name));
  if (values.write === true && besideWrite !== undefined)
    throw new Error(`--write needs parts at full size: omit --${besideWrite}`);
  const only = values.only?.split(',') ?? null;
  // Its figures need others of the same run beside them.
  if (values.write === true && only?.includes('load') === true)
    throw new Error('--write needs all parts to replace the figures of load: omit --only');
  const given = values as Readonly<Record<string, string | undefined>>;
  const size = Object.fromEntries(NAMES.map((name) => [name, SIZES[name][values.small === true ? 1 : 0]])) as Record<
    SizeName,
    number
  >;
  for (const name of NAMES) {
    const value = given[optionOf(name)];
    if (value === undefined) continue;
    if (!(Number(value) >= 0)) throw new Error(`--${optionOf(name)} expects a number, but got ${value}`);
    size[name] = Number(value);
  }
  return {
    size,
    isSmall: values.small === true,
    only,
    write: values.write === true,
    json: values.json ?? null,
    givenOptions: args.join(' '),
  };
}
