/**
 * Everything that a seed determines besides its faults. The choices are biased, because a uniform search misses the interesting
 * cases. There are only one or two lists and a few films, so that operations conflict. Three out of four seeds slow down repair,
 * so that replicas stay divergent long enough for faults to hit them.
 */
import type { Level } from '@app/history';
import { INLINE_ROW_BYTES, type TestClusterOptions } from '@app/store/testing';
import type { SeededRandom } from '@app/time';
import { erraticHabits, ORDINARY, type Habits } from './habits.js';

/** The consistency levels used for a list. Repeating a level increases its probability. */
export interface ListProfile {
  readonly user: string;
  readonly reads: readonly Level[];
  readonly writes: readonly Level[];
}

export interface SeedProfile {
  readonly nodesPerZone: number;
  readonly deviceCount: number;
  readonly habits: Habits;
  readonly lists: readonly ListProfile[];
  readonly films: readonly string[];
  /** Number of additional lists that are written once at the start and never used again. */
  readonly idleLists: number;
  /** Whether the membership may change while a member has a corrupt record, instead of waiting for its repair. */
  readonly changesMembersBesideRot: boolean;
  /** Maximum size of a row that is stored as one record: the production value, 0, or a value that rows soon outgrow. */
  readonly inlineRowBytes: number;
  /** Page size of slot streams. With the smallest, a page holds one row, and split rows are too large to be streamed. */
  readonly pageBytes: number;
  /** Whether a syncing node copies even a few rows in key order, as it does in production with many. */
  readonly copiesSorted?: boolean;
  /** An add overwrites the value (bookmarks). Otherwise an existing item keeps its value (favorites). */
  readonly isSet: boolean;
  /** Number of replicas per row, each in its own zone. */
  readonly copies: 3 | 5;
  /**
   * Number of peers that remember a node's log position. With two nodes per zone, 3 is a proper subset, as in a large cluster.
   */
  readonly witnesses: number;
  /** Writes are acknowledged before they are synced, so a power loss loses the most recent ones. */
  readonly isPeriodic: boolean;
  /** The table allows sloppy quorums: other nodes may stand in for replicas. */
  readonly isSloppy: boolean;
  /** Devices also add all films in one request. */
  readonly addsMany: boolean;
  /** Devices also send batches and clears (batches.ts). */
  readonly writesBatches: boolean;
  /** The actors that each list has at the start, as after that many starts of nodes. Devices then hold tokens of the real size. */
  readonly earlierStarts?: number;
  /** Additional users erase their data (leavers.ts). */
  readonly erases?: boolean;
  /** Additional devices use lists with limits (limited-lists.ts). Only one clock is then wrong at a time. */
  readonly hasLimits?: boolean;
  /** A follower mirrors an additional list (mirrors.ts). */
  readonly hasFollowers?: boolean;
  /** The cluster has the latest data format, and additional devices contend with conditional writes (contenders.ts). */
  readonly hasConditions?: boolean;
  /** Additional users write an indexed list, and readers page through its owners (wishers.ts). */
  readonly hasIndex?: boolean;
  /**
   * Only one zone is faulty at a time (zone-faults.ts), and each of these additional users has a device without tokens
   * (plain-device.ts).
   */
  readonly plainUsers?: readonly string[];
  /** Each of these additional users has a device that keeps placing new films (placing-device.ts). */
  readonly placingUsers?: readonly string[];
  /** Each of these additional users has three devices that update fields (editing-device.ts). */
  readonly editingUsers?: readonly string[];
  /** Each of these additional users has two devices that lose and retry their writes (household.ts). */
  readonly households?: readonly string[];
  readonly repair: keyof typeof REPAIR;
  /**
   * Whether the cluster starts on an old release and goes through a rolling upgrade with occasional rollbacks. The old release
   * lacks either the table that holds the lists, or another table.
   */
  readonly olderRelease: 'none' | 'without these lists' | 'without another table';
  /** Backups are taken during the run. At the end, a new cluster is restored from one, and the devices continue there. */
  readonly hasBackups: boolean;
  /** Production settings, or a log so small that segments roll over and checkpoints are taken constantly. */
  readonly engine: NonNullable<TestClusterOptions['engine']>;
}

/** Returns the users that a mode of the simulator adds to `lists`. */
export const additionalUsers = ({ plainUsers, placingUsers, editingUsers, households }: SeedProfile): string[] =>
  [plainUsers, placingUsers, editingUsers, households].flatMap((users) => users ?? []);

type Settings = NonNullable<TestClusterOptions['settings']>;

export const SLOW_HINTS = { maxBytes: 1_000_000, maxBytesPerTarget: 1_000_000, maxInFlight: 1, bytesPerSecond: 300 };
const FEW_HINTS = { maxBytes: 600, maxBytesPerTarget: 300, maxInFlight: 1, bytesPerSecond: 1_000 };
const NO_HINTS = { maxBytes: 0, maxBytesPerTarget: 0, maxInFlight: 1, bytesPerSecond: 1 };
const SLOW_TREES = { roundEveryMs: 25_000, lookEveryMs: 5_000, bytesPerSecond: 2_000 };

/** A pass takes half a minute instead of a week, so that the scrubber finds unread damage within a simulation. */
export const SCRUB = {
  bytesPerSecond: 64 * 1024,
  hurriedBytesPerSecond: 256 * 1024,
  passEveryMs: 30_000,
  startAfterMs: 5_000,
  savePositionEveryMs: 5_000,
};

/** Settings of hinted handoff and anti-entropy. */
export const REPAIR = {
  'as in production': {},
  'no hints': { hints: NO_HINTS },
  'few hints': { hints: FEW_HINTS, antiEntropy: SLOW_TREES },
  'slow hints and slow trees': { hints: SLOW_HINTS, antiEntropy: SLOW_TREES },
} as const satisfies Record<string, Settings>;

interface LevelMix {
  /** Out of 20. */
  readonly weight: number;
  readonly reads: readonly Level[];
  readonly writes: readonly Level[];
}

const LEVEL_MIXES: readonly LevelMix[] = [
  { weight: 8, reads: ['QUORUM'], writes: ['QUORUM'] },
  {
    weight: 3,
    reads: ['QUORUM', 'QUORUM', 'QUORUM', 'TWO', 'ONE', 'ALL'],
    writes: ['QUORUM', 'QUORUM', 'QUORUM', 'TWO', 'ONE', 'ALL'],
  },
  { weight: 5, reads: ['SESSION', 'SESSION', 'SESSION', 'QUORUM', 'ONE'], writes: ['SESSION', 'QUORUM', 'QUORUM'] },
  { weight: 4, reads: ['LINEARIZABLE'], writes: ['LINEARIZABLE'] },
];
/** For sloppy tables, where QUORUM guarantees no more than ONE. */
const SLOPPY_LEVELS: Omit<LevelMix, 'weight'> = { reads: ['ONE'], writes: ['ANY', 'ANY', 'ONE'] };
const SLOPPY_SHARE = 0.05;

const SET_SHARE = 0.25;
const FIVE_COPIES_SHARE = 0.06;
const PERIODIC_SHARE = 0.08;
const FEW_WITNESSES_SHARE = 0.7;
const IDLE_SHARE = 0.1;
const IDLE_LISTS = 30;
const CHANGES_BESIDE_ROT_SHARE = 0.5;
const MIXED_RELEASES_SHARE = 0.12;
const BACKUPS_SHARE = 0.06;
const ERRATIC_SHARE = 0.4;

/**
 * @param addedRandom the generator for fields that were added later; drawing them from `random` would change every existing seed
 */
export function profileOf(random: SeededRandom, addedRandom: SeededRandom): Omit<SeedProfile, 'addsMany' | 'writesBatches'> {
  const films = ['f1', 'f2', 'f3', 'f4', 'f5'].slice(0, random.pick([1, 2, 3, 4, 5]));
  const users = random.fraction() < 0.5 ? ['ann'] : ['ann', 'bob'];
  const isSloppy = random.fraction() < SLOPPY_SHARE;
  const mixes = isSloppy
    ? [SLOPPY_LEVELS]
    : LEVEL_MIXES.flatMap(({ weight, ...mix }) => Array.from({ length: weight }, () => mix));
  const nodesPerZone = isSloppy || random.fraction() < 0.3 ? 2 : 1;
  const copies = !isSloppy && addedRandom.fraction() < FIVE_COPIES_SHARE ? 5 : 3;
  const profile = {
    nodesPerZone: copies === 5 ? 1 : nodesPerZone,
    copies,
    isPeriodic: !isSloppy && addedRandom.fraction() < PERIODIC_SHARE,
    deviceCount: random.pick([3, 4, 5]),
    lists: users.map((user) => ({ user, ...random.pick(mixes) })),
    films,
    isSet: !isSloppy && addedRandom.fraction() < SET_SHARE,
    witnesses: addedRandom.fraction() < FEW_WITNESSES_SHARE ? 3 : 6,
    idleLists: addedRandom.fraction() < IDLE_SHARE ? IDLE_LISTS : 0,
    changesMembersBesideRot: addedRandom.fraction() < CHANGES_BESIDE_ROT_SHARE,
    inlineRowBytes: addedRandom.pick([INLINE_ROW_BYTES, INLINE_ROW_BYTES, 0, 200]),
    isSloppy,
    repair: random.pick(Object.keys(REPAIR) as (keyof typeof REPAIR)[]),
    engine: random.fraction() < 0.5 ? {} : { segmentBytes: 4_096, checkpoint: { minLogBytes: 16_384, sizeShare: 0 } },
  } as const;
  const isMixed = addedRandom.fraction() < MIXED_RELEASES_SHARE;
  const olderRelease = isMixed ? addedRandom.pick(['without these lists', 'without another table'] as const) : 'none';
  // Idle lists are written at the very start, so they are omitted if the old release lacks their table.
  const hasBackups = addedRandom.fraction() < BACKUPS_SHARE;
  const habits = addedRandom.fraction() < ERRATIC_SHARE ? erraticHabits(addedRandom) : ORDINARY;
  const pageBytes = addedRandom.pick([1, 256, 256, 4_096]);
  return {
    ...profile,
    habits,
    pageBytes,
    olderRelease,
    hasBackups,
    ...(olderRelease === 'without these lists' && { idleLists: 0 }),
  };
}

/**
 * The profile of a cluster restored from a backup. It may have different nodes, all of which run the current release. A retry
 * token whose basis was lost in the restore starts a new operation each time it is sent, so devices no longer share tokens or
 * reuse old ones.
 */
export function restoredProfile(former: SeedProfile, random: SeededRandom): SeedProfile {
  const copies = former.copies === 5 ? random.pick([3, 5] as const) : 3;
  const habits =
    former.habits === ORDINARY ? ORDINARY : { ...former.habits, repeatsOldWrite: 0, usesStaleTokens: 0, sharesTokens: 0 };
  return {
    ...former,
    habits,
    copies,
    nodesPerZone: copies === 5 ? 1 : random.pick([1, 1, 2]),
    olderRelease: 'none',
    hasBackups: false,
  };
}
