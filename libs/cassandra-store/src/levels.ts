/**
 * Maps Triptych's consistency levels to Cassandra's. SESSION uses a quorum, which gives the same guarantee at a higher cost,
 * because a single replica cannot tell whether it has every write that a session has seen.
 */
import { type ConsistencyLevel, TriptychError } from '@app/contracts';
import type { Reach } from './cells.js';

const REACH: Readonly<Partial<Record<ConsistencyLevel, Reach>>> = {
  ONE: 'LOCAL_ONE',
  TWO: 'TWO',
  SESSION: 'LOCAL_QUORUM',
  QUORUM: 'LOCAL_QUORUM',
  ALL: 'ALL',
};

/** @throws TriptychError LEVEL_NOT_ALLOWED */
export function reachOf(level: ConsistencyLevel): Reach {
  const reach = REACH[level];
  if (reach !== undefined) return reach;
  throw new TriptychError('LEVEL_NOT_ALLOWED', `Cassandra does not offer ${level}; ask for ${Object.keys(REACH).join(', ')}`, {
    level,
  });
}

/** The level to try next when a response is older than what the session has seen. Null once all replicas have responded. */
export const FURTHER: Readonly<Record<Reach, Reach | null>> = {
  LOCAL_ONE: 'LOCAL_QUORUM',
  TWO: 'ALL',
  LOCAL_QUORUM: 'ALL',
  ALL: null,
};
