import type { Achieved } from '@app/list-store';
import type { AtLevel } from './at-levels.js';
import type { Coordinated } from './partitions.js';

/** Omits the list of replicas, because Cassandra does not report which ones responded. */
export function achievedBy(
  { coordinator, isHedged }: Coordinated,
  { level, fallback }: Omit<AtLevel<unknown>, 'value'>,
  replicationFactor: number | null,
  isAhead = false,
): Achieved {
  return {
    level,
    fallback,
    ...coordinator,
    ...(isHedged && { hedged: true }),
    ...(replicationFactor !== null && { replicationFactor }),
    ...(isAhead && { tokenAhead: true }),
  };
}
