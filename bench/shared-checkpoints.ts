/**
 * Compares two kinds of writes that take turns on one cluster. A checkpoint costs as much as several rounds, and falls into a round
 * of either kind by chance. The growth of the log triggers it, so its cost is divided by the bytes that each kind has logged.
 */
import { mean } from './duet/lockstep.js';
import type { Pair } from './paired-rounds.js';

export interface WriteRound {
  readonly us: number;
  /** Null if a node has taken a checkpoint, which also deletes old parts of the log. */
  readonly loggedBytes: number | null;
}

/** Returns the costs in the pairs of rounds that had no checkpoint, each with its share of the checkpoints. */
export function withSharedCheckpoints(sides: Pair<readonly WriteRound[]>): Pair<number[]> {
  const isCalm = (_: WriteRound, round: number): boolean => sides.every((side) => side[round]!.loggedBytes !== null);
  const meanUs = (rounds: readonly WriteRound[]): number => mean(rounds.map(({ us }) => us));
  const meanBytes = (side: readonly WriteRound[]): number => mean(side.filter(isCalm).map(({ loggedBytes }) => loggedBytes!));
  const extraUs = sides.reduce((sum, side) => sum + meanUs(side) - meanUs(side.filter(isCalm)), 0);
  const usPerByte = extraUs / (meanBytes(sides[0]) + meanBytes(sides[1]));
  const costsOf = (side: readonly WriteRound[]): number[] =>
    side.filter(isCalm).map(({ us }) => us + usPerByte * meanBytes(side));
  return [costsOf(sides[0]), costsOf(sides[1])];
}
