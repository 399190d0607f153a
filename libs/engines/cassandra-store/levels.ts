/**
 * Maps Triptych's consistency levels to Cassandra's. SESSION maps to a quorum, because a single Cassandra replica cannot tell
 * whether it has every write that a session has seen. A quorum gives the same guarantee at a higher cost.
 */
import { type ConsistencyLevel, TriptychError } from '@app/contracts';
import type { CqlLevel } from './partitions.js';

const CQL_LEVELS: Readonly<Partial<Record<ConsistencyLevel, CqlLevel>>> = {
  ONE: 'LOCAL_ONE',
  TWO: 'TWO',
  SESSION: 'LOCAL_QUORUM',
  QUORUM: 'LOCAL_QUORUM',
  EACH_QUORUM: 'EACH_QUORUM',
  ALL: 'ALL',
};

/** @throws TriptychError LEVEL_NOT_ALLOWED */
export function cqlLevelOf(level: ConsistencyLevel): CqlLevel {
  const consistency = CQL_LEVELS[level];
  if (consistency !== undefined) return consistency;
  throw new TriptychError(
    'LEVEL_NOT_ALLOWED',
    `Cassandra does not offer ${level}; ask for ${Object.keys(CQL_LEVELS).join(', ')}`,
    { level },
  );
}

/** The level to try next when a response is older than what the session has seen. Null once all replicas have responded. */
export const NEXT_LEVEL: Readonly<Record<CqlLevel, CqlLevel | null>> = {
  LOCAL_ONE: 'LOCAL_QUORUM',
  TWO: 'ALL',
  LOCAL_QUORUM: 'ALL',
  EACH_QUORUM: 'ALL',
  ALL: null,
};
