/** Translates a seed's profile into cluster options. */
import { STORED_TABLES } from '@app/contracts';
import type { TableSchema } from '@app/store';
import type { TestClusterOptions } from '@app/store/testing';
import type { ReleaseChanges } from './release-changes.js';
import { REPAIR, SCRUB, type SeedProfile } from './seed-profile.js';

const ZONES = ['a', 'b', 'c', 'd', 'e'];
/** A scan reads about one row at a time, so that writes and faults happen while it runs. */
const SUMMARY = { stepBytes: 512, verifyAfterMs: 3_000 };

export function tablesIn({ isSloppy, isSet, isPeriodic, editingUsers, households }: SeedProfile): readonly TableSchema[] {
  const kind = {
    ...(isSloppy && { sloppy: true }),
    ...(isSet && { siblings: 'latest' as const }),
    ...(isSet && (editingUsers ?? households) && { updatable: true }),
    ...(isPeriodic && { durability: 'periodic' as const }),
  };
  return STORED_TABLES.map((table) => ({ ...table, ...kind }));
}

export function clusterOptions(
  {
    copies,
    nodesPerZone,
    witnesses,
    inlineRowBytes,
    pageBytes,
    copiesSorted,
    repair,
    engine,
    isPeriodic,
    hasConditions = false,
  }: SeedProfile,
  releases: ReleaseChanges,
): TestClusterOptions {
  return {
    tablesOf: (node) => releases.tablesOf(node),
    canStream: (node) => !releases.isOlder(node),
    zones: ZONES.slice(0, copies),
    replicationFactor: copies,
    nodesPerZone,
    witnesses,
    hasLatestFormat: hasConditions,
    settings: {
      scrub: SCRUB,
      summary: SUMMARY,
      inlineRowBytes,
      slotSync: { pageBytes, ...(copiesSorted && { copyFromLeaves: 1 }) },
      ...REPAIR[repair],
    },
    engine: { ...engine, ...(isPeriodic && { cutsTail: true }) },
  };
}

/** Returns the coverage counters for a profile. */
export const profileCounts = ({
  isSet,
  olderRelease,
  copies,
  isPeriodic,
  nodesPerZone,
  witnesses,
  idleLists,
}: SeedProfile): Record<string, number> => ({
  'profile: values are set': Number(isSet),
  [`profile: older release ${olderRelease}`]: 1,
  'profile: five copies': Number(copies === 5),
  'profile: periodic': Number(isPeriodic),
  'profile: more nodes than witnesses': Number(copies * nodesPerZone - 1 > witnesses),
  'profile: idle lists': idleLists,
});
