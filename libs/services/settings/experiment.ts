/**
 * Assigns users to experiments. The experiment name and the user id are hashed to a number from 0 to 1. The user is included if
 * that number is below the experiment's share. As a result, the assignment is the same on every gateway and in every release.
 * Raising the share never drops a user, and experiments are independent of each other.
 */

/** Returns a number in [0, 1). Changing this function would reassign the users of every experiment. */
export function placeOf(experiment: string, user: string): number {
  // FNV-1a, followed by the MurmurHash3 finalizer. The finalizer spreads out user ids that differ only in the last digit, as many
  // do.
  let hash = 0x811c9dc5;
  const text = `${experiment}/${user}`;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return ((hash ^ (hash >>> 16)) >>> 0) / 2 ** 32;
}

/** @param shares the fraction of users in each experiment, 0 to 1. An unlisted experiment has no users. */
export function isInExperiment(shares: Readonly<Record<string, number>>, experiment: string, user: string): boolean {
  const share = Object.hasOwn(shares, experiment) ? shares[experiment]! : 0;
  return share > 0 && placeOf(experiment, user) < share;
}

/** Returns the names of the user's experiments, in the order of `shares`. */
export const experimentsOf = (shares: Readonly<Record<string, number>>, user: string): string[] =>
  Object.keys(shares).filter((experiment) => isInExperiment(shares, experiment, user));
