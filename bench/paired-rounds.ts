/** Compares two servers in many short rounds. Both results of a round see the same machine speed, so drift cancels out. */

export type Pair<T> = readonly [T, T];

/**
 * Measures both sides in every round, and alternates which side goes first.
 * @param measure receives the round's number, starting at 1
 * @returns the results of each side, in the order of the rounds
 */
export async function pairedRounds<Side, Result>(
  sides: Pair<Side>,
  rounds: number,
  measure: (side: Side, round: number) => Promise<Result>,
): Promise<Pair<Result[]>> {
  const results: Pair<Result[]> = [[], []];
  for (let round = 1; round <= rounds; round++)
    for (const index of round % 2 === 1 ? [0, 1] : [1, 0]) results[index]!.push(await measure(sides[index]!, round));
  return results;
}

/** Returns the second side's value relative to the first side's, for each round. */
export const ratiosByRound = ([first, second]: Pair<readonly number[]>): number[] =>
  second.map((value, round) => value / first[round]!);
