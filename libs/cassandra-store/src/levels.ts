/**
 * Our consistency levels as Cassandra's. SESSION reads and writes at a quorum, which keeps its promise at a higher price: no single replica can
 * tell whether it has all that a session has seen.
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

/** Where to look when an answer is behind its session; null when all replicas have answered. */
export const FURTHER: Readonly<Record<Reach, Reach | null>> = {
  LOCAL_ONE: 'LOCAL_QUORUM',
  TWO: 'ALL',
  LOCAL_QUORUM: 'ALL',
  ALL: null,
};
