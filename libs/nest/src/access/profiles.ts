/**
 * Reads the profiles of a token: the other users that its holder may act for, such as the members of a household. A malformed claim
 * invalidates the token. Ignoring the bad entries instead would hide a provider's mistake behind a 403 for some profiles.
 */
import { tokenRejected } from './access-failures.js';
import { claimAt, type Claims } from './claim-path.js';
import { integerIn, userIdOf } from './user-ids.js';

/** Bounds the memory of a cached token and the cost of an access check. */
export const PROFILES_MAX = 100;

/**
 * Returns the distinct user ids that a claim names. Each entry is read like the token's own subject.
 * @param claim the path of the claim; see `claimAt`
 * @param exactClaims returns the claims with each number as its source text
 * @throws AUTHENTICATION_REQUIRED if the claim has too many entries, or an entry that is not a valid user id
 */
export function profilesIn(claims: Claims, claim: string, mapsUsers: boolean, exactClaims: () => Claims): string[] {
  const actual = claimAt(claims, claim);
  const reject = (fault: string, expected: string): never => {
    throw tokenRejected(
      'claim-invalid',
      `the token's claim ${JSON.stringify(claim)} ${fault}`,
      { claim, expected, actual },
      { claim },
    );
  };
  const entries = entriesOf(actual, mapsUsers);
  if (entries.length > PROFILES_MAX) reject(`names more than ${PROFILES_MAX} profiles`, `at most ${PROFILES_MAX} entries`);
  const exact = entries.some((entry) => typeof entry === 'number') ? entriesOf(claimAt(exactClaims(), claim), mapsUsers) : [];
  const expected = mapsUsers
    ? 'an array of non-empty strings or integers'
    : 'an array of user ids; set TRIPTYCH_AUTH_MAP_USERS=on to accept other strings';
  const ids = entries.map(
    (entry, at) =>
      userIdOf(typeof entry === 'number' ? integerIn(exact[at]) : entry, mapsUsers) ??
      reject('is not a list of valid user ids', expected),
  );
  return [...new Set(ids)];
}

/**
 * Some providers can issue only strings as custom claims, so a string may list several ids. With user mapping it is never split,
 * because a subject can contain any character, and its parts could be the ids of other users.
 */
function entriesOf(value: unknown, mapsUsers: boolean): readonly unknown[] {
  if (value === undefined || value === null || value === '') return [];
  if (Array.isArray(value)) return value;
  return typeof value === 'string' && !mapsUsers ? value.split(/[\s,]+/).filter((id) => id !== '') : [value];
}
