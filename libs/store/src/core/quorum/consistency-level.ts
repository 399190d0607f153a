/**
 * How many replicas must answer at each consistency level. A read sees every acknowledged write if R + W > N. QUORUM for both is the
 * cheapest such pair that survives the loss of a replica.
 *
 * N is the number of copies a row should have, not the number of replicas alive: otherwise each half of a split network could take
 * itself for a quorum. Two levels go beyond Dynamo:
 *
 *     SESSION       reads from one replica if it has everything that the session has seen, else from a quorum; writes to a quorum
 *     LINEARIZABLE  reads a state that is equal on a quorum (quorum-read.ts); writes first read their item from a quorum
 * Source: DeCandia et al., Dynamo (SOSP 2007), 4.5.
 */
import { assert, CONSISTENCY_LEVELS, TriptychError, type ConsistencyLevel } from '@app/contracts';
import type { SeenRow } from '../causality/seen-row.js';

type Count = (replicationFactor: number) => number;

const one: Count = () => 1;
const majority: Count = (replicationFactor) => Math.floor(replicationFactor / 2) + 1;
const all: Count = (replicationFactor) => replicationFactor;

const REQUIRED: Readonly<Record<ConsistencyLevel, Count>> = {
  ANY: one,
  ONE: one,
  TWO: () => 2,
  SESSION: majority,
  QUORUM: majority,
  ALL: all,
  LINEARIZABLE: majority,
};

const FORGOTTEN: Readonly<Record<SeenRow['forgotten'], Count>> = { nothing: () => 0, 'on-quorum': majority, anywhere: all };

/** TWO can exceed the number of copies. @param replicationFactor >= 1 */
export function replicasRequired(level: ConsistencyLevel, replicationFactor: number): number {
  assert(Number.isInteger(replicationFactor) && replicationFactor >= 1, 'a row has at least one copy');
  return REQUIRED[level](replicationFactor);
}

/** Votes that a read starts with; see `escalatedVotes`. */
export function votesToRead(level: ConsistencyLevel, replicationFactor: number, seen: SeenRow): number {
  // A session that has seen nothing of the row needs a quorum: a single replica may know nothing of the row either.
  if (level === 'SESSION' && seen.forgotten === 'nothing' && !seen.context.isEmpty) return 1;
  return Math.max(replicasRequired(level, replicationFactor), FORGOTTEN[seen.forgotten](replicationFactor));
}

/** Votes needed after `votes` replicas lacked what the session has seen: a quorum, then one more each time. Null if all have voted. */
export function escalatedVotes(votes: number, replicationFactor: number): number | null {
  return votes >= replicationFactor ? null : Math.max(votes + 1, majority(replicationFactor));
}

/** Levels that need zones grouped into regions, which do not exist yet. */
const REGIONAL_LEVELS = ['LOCAL_ONE', 'LOCAL_QUORUM', 'EACH_QUORUM'];

/** @param name in any letter case   @throws TriptychError LEVEL_UNKNOWN, LEVEL_NEEDS_REGIONS */
export function parseLevel(name: string): ConsistencyLevel {
  const upper = name.toUpperCase();
  const level = CONSISTENCY_LEVELS.find((each) => each === upper);
  if (level !== undefined) return level;
  const known = CONSISTENCY_LEVELS.map((each) => each.toLowerCase());
  if (REGIONAL_LEVELS.includes(upper))
    throw new TriptychError('LEVEL_NEEDS_REGIONS', 'this level needs regions, and this cluster has none', { level: name, known });
  throw new TriptychError('LEVEL_UNKNOWN', 'unknown consistency level', { level: name.slice(0, 32), known });
}
