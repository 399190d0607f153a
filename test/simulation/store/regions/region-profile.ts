/** What a seed with several regions determines besides its faults. */
import type { Level } from '@app/history';
import type { SeededRandom } from '@app/time';
import { ORDINARY } from '../habits.js';
import { profileOf, type ListProfile, type SeedProfile } from '../seed-profile.js';

export interface RegionProfile extends SeedProfile {
  /** The number of regions, counting one that joins and not one that is destroyed before it. */
  readonly regionCount: 2 | 3;
  readonly roundTripMs: number;
  /** Whether one of the initial regions is destroyed, and later unlinked. */
  readonly losesRegion: boolean;
  /** How a region that is added during the run starts. */
  readonly joiner: 'none' | 'empty' | 'restored';
  /** The share of shipped batches that never arrive, 0 to 1. Pulls must deliver those writes. */
  readonly shipLoss: number;
  /** The probability that a device changes its region before a request, 0 to 1. */
  readonly travels: number;
}

/** @param mayErase whether additional users erase their data, if the rest of the profile allows it */
export function regionProfileOf(random: SeededRandom, mayErase: boolean): RegionProfile {
  const drawn = profileOf(random, random);
  const losesRegion = random.fraction() < 0.2;
  const joiner = random.fraction() < (losesRegion ? 0.6 : 0.2) ? random.pick(['empty', 'restored'] as const) : 'none';
  const withEachQuorum = (list: ListProfile): ListProfile => {
    const more = (levels: readonly Level[]): Level[] => [...levels, ...levels, 'EACH_QUORUM'];
    return !drawn.isSloppy && random.fraction() < 0.4 ? { ...list, reads: more(list.reads), writes: more(list.writes) } : list;
  };
  // A retry token whose basis was lost with a region starts a new operation each time it is sent.
  const fresh = losesRegion && drawn.habits !== ORDINARY && { repeatsOldWrite: 0, usesStaleTokens: 0, sharesTokens: 0 };
  const erases = mayErase && !losesRegion && !drawn.isSloppy;
  return {
    ...drawn,
    erases,
    lists: drawn.lists.map(withEachQuorum),
    habits: fresh ? { ...drawn.habits, ...fresh } : drawn.habits,
    olderRelease: drawn.olderRelease === 'none' || joiner === 'restored' || erases ? 'none' : 'without another table',
    addsMany: false,
    writesBatches: random.fraction() < 0.25,
    hasBackups: joiner === 'restored',
    regionCount: random.fraction() < 0.25 ? 3 : 2,
    roundTripMs: random.pick([10, 100, 100, 300]),
    losesRegion,
    joiner,
    shipLoss: random.pick([0, 0, 0.5, 1]),
    travels: random.pick([0.02, 0.2, 0.6]),
  };
}

/** Regions need not have the same number of nodes or copies. */
export const layoutOf = (profile: RegionProfile, random: SeededRandom): SeedProfile =>
  profile.isSloppy || random.fraction() < 0.5 ? profile : { ...profile, copies: 3, nodesPerZone: random.pick([1, 1, 2]) };
