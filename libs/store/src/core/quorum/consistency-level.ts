/**
 * The number of replicas that must respond at each consistency level. A read sees every acknowledged write if R + W > N. QUORUM
 * for both is the cheapest such combination that tolerates the loss of a replica.
 *
 * N is the replication factor, not the number of live replicas. Otherwise each side of a partition could form its own quorum.
 * Three levels go beyond Dynamo:
 *
 *     SESSION       reads from one replica if it has everything the session has seen, otherwise from a quorum; writes to a quorum
 *     LINEARIZABLE  reads a state that is identical on a quorum (quorum-read.ts); a write first reads its item from a quorum
 *     EACH_QUORUM   requires a quorum in every linked region (G6); all other levels count only this region's replicas
 *
 * Source: DeCandia et al., Dynamo (SOSP 2007), 4.5.
 */
import { assert, CONSISTENCY_LEVELS, LEVEL_ALIASES, TriptychError, type ConsistencyLevel } from '@app/contracts';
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
  EACH_QUORUM: majority,
};

const FORGOTTEN: Readonly<Record<SeenRow['forgotten'], Count>> = { nothing: () => 0, 'on-quorum': majority, anywhere: all };

/**
 * Returns the number of replicas that a level requires. `replicationFactor` must be at least 1. For level TWO, the result can
 * exceed it.
 */
export function replicasRequired(level: ConsistencyLevel, replicationFactor: number): number {
  assert(Number.isInteger(replicationFactor) && replicationFactor >= 1, 'the replication factor must be at least 1');
  return REQUIRED[level](replicationFactor);
}

/** Returns the number of votes that a read needs initially. `escalatedVotes` may raise it. */
export function votesToRead(level: ConsistencyLevel, replicationFactor: number, seen: SeenRow): number {
  // An empty context needs a quorum, because even a replica that knows nothing about the row would cover it.
  if (level === 'SESSION' && seen.forgotten === 'nothing' && !seen.context.isEmpty) return 1;
  return Math.max(replicasRequired(level, replicationFactor), FORGOTTEN[seen.forgotten](replicationFactor));
}

/**
 * Returns the number of votes to require next, when `votes` replicas together lack something that the session has seen. The
 * requirement rises first to a quorum, and then by one each time. Returns null if all replicas have voted.
 */
export function escalatedVotes(votes: number, replicationFactor: number): number | null {
  return votes >= replicationFactor ? null : Math.max(votes + 1, majority(replicationFactor));
}

/** Parses a level's name or alias, ignoring case. Throws LEVEL_UNKNOWN. */
export function parseLevel(name: string): ConsistencyLevel {
  const upper = name.toUpperCase();
  const level = CONSISTENCY_LEVELS.find((each) => each === upper) ?? LEVEL_ALIASES.get(upper);
  if (level !== undefined) return level;
  const known = [...CONSISTENCY_LEVELS, ...LEVEL_ALIASES.keys()].map((each) => each.toLowerCase());
  throw new TriptychError('LEVEL_UNKNOWN', 'unknown consistency level', { level: name.slice(0, 32), known });
}
