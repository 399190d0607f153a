/** The parameters of the benchmark. Each has a value for a full run, and one for the `--small` run that the tests use. */
import { parseArgs } from 'node:util';

const SIZES = {
  seconds: [4, 0.3],
  rounds: [5, 1],
  /**
   * Warm-up time per server, across all its workloads. Processes that share a load need almost a minute to compile their
   * code, and use a fifth more CPU until then. In production, this happens only after a restart.
   */
  warmSeconds: [60, 0.3],
  /** Unmeasured load at the start of a server's turn, which flushes the previous server's data from the CPU caches. */
  settleSeconds: [3, 0.1],
  inFlight: [64, 8],
  /** The number of lists that are read, and also the number that are added to. */
  users: [500, 20],
  /** The number of lists in `duet` and `housekeeping`. */
  comparedUsers: [100_000, 100],
  /** The rate at which `cross-zone` measures traffic. It must leave the processes that delay the packets enough CPU time. */
  comparedPerSecond: [100, 50],
  /**
   * The most hosts in `scaling`, a multiple of three, and the number of lists. With 12 hosts on two slow cores, periodic checks take half
   * of each quota, and requests time out.
   */
  scaledHosts: [9, 6],
  scaledUsers: [50_000, 100],
  /** The rounds of each case in `duet`, and the workers of its hosts. Halving the error takes four times the rounds. */
  duetRounds: [20, 2],
  duetWorkers: [1, 1],
  /** The request rate of `housekeeping`, and the longest time for which it measures each kind of work. */
  housekeepingPerSecond: [150, 30],
  housekeepingSeconds: [20, 1],
  /** How often each fault of `failover` is injected, and its shortest duration. */
  faultRuns: [3, 1],
  faultSeconds: [3, 2],
  /** The number of lists in `cross-zone`. */
  crossZoneUsers: [10_000, 100],
  /** The rate of `home`, and the duration of each of its cases. */
  pagesPerSecond: [100, 20],
  pageSeconds: [30, 1],
  nodesPerZone: [2, 1],
  /** Zones in the clusters of the parts that need no failover. */
  ownZones: [3, 1],
  addsPerSecond: [500, 50],
  /** The rate of adds before each restart in `large-node`. */
  othersPerSecond: [100, 20],
  starts: [3, 1],
  /** How long a cluster is left without requests before its CPU is measured, and how long it is measured. */
  quietSeconds: [60, 2],
  /** The layout of the cluster in `many-nodes`. With 48 nodes, reconnecting after the kill saturates two cores. */
  manyZones: [6, 3],
  manyNodesPerZone: [4, 1],
  favorites: [1_000_000, 2_000],
  /** The number of favorites per store node in the two `large-node` clusters. If the numbers are equal, only one is measured. */
  smallNodeFavorites: [1_000_000, 2_000],
  largeNodeFavorites: [10_000_000, 2_000],
  soakMinutes: [120, 1],
  soakPerSecond: [40, 20],
  /** The fewest windows of the soak. Faults and backups are scheduled by window, so a shorter run has as many of them. */
  soakWindows: [120, 24],
  /** The items on each host of the soak and of the retention sweep, and the memory that the host may use. The table must be the larger. */
  soakFavorites: [1_600_000, 2_000],
  soakMemoryMb: [512, 512],
  followedOwners: [100_000, 200],
  /** The owners of the popular item in `owners`. */
  indexedOwners: [100_000, 400],
  /** The size of the catalog that is compared with the sample films. */
  catalogFilms: [100_000, 500],
} as const;
type SizeName = keyof typeof SIZES;
export type BenchSize = Readonly<Record<SizeName, number>>;

export interface BenchOptions {
  readonly size: BenchSize;
  readonly isSmall: boolean;
  readonly only: readonly string[] | null;
  readonly write: boolean;
  readonly json: string | null;
  /** The root of another built clone. */
  readonly against: string | null;
  readonly givenOptions: string;
}

const optionOf = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

const NAMES = Object.keys(SIZES) as SizeName[];
const flagOf = (name: string): string => `--${optionOf(name)}`;
export const SIZE_OPTIONS: readonly string[] = NAMES.map(flagOf);

/** @param args `--seconds 3 --users 1000 --only start,disk --small --write --json file` */
export function benchOptions(args: readonly string[]): BenchOptions {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const named = Object.fromEntries(NAMES.map((name) => [optionOf(name), text]));
  const { values } = parseArgs({
    args: [...args],
    options: { only: text, json: text, against: text, write: flag, small: flag, ...named },
  });
  // The summary of `duet` leaves the other build out.
  const allowed = ['write', 'json', 'only', ...(values.only === 'duet' ? ['against'] : [])];
  const besideWrite = Object.keys(values).find((name) => !allowed.includes(name));
  if (values.write === true && besideWrite !== undefined)
    throw new Error(`--write requires a full-size run: omit --${besideWrite}`);
  const only = values.only?.split(',') ?? null;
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
    against: values.against ?? null,
    givenOptions: args.join(' '),
  };
}
