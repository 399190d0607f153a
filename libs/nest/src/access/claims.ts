/** Determines from the claims of a verified token whether its holder is a user, a service or an administrator. */
import type { Principal } from '@app/contracts';
import { ANONYMOUS } from './caller.js';
import { claimAt, type Claims } from './claim-path.js';
import { tokenRejected } from './access-failures.js';
import { profilesIn } from './profiles.js';
import { integerIn, isUserId, userIdOf } from './user-ids.js';

export type { Claims };

/** The claims to read, as paths (see `claimAt`). A claim that is read by default must have its standard type. */
export interface ClaimRules {
  /** The claim that holds the user id, as a string or an integer. Default: `sub`, which must be a string. */
  readonly user?: string | undefined;
  /**
   * The claim that holds the roles: an array, a space-separated string, or an object keyed by role. Default: `roles`, which must
   * not be an object.
   */
  readonly roles?: string | undefined;
  /** The claim that lists the other users that a user may act for (profiles.ts). Default: none. */
  readonly profiles?: string | undefined;
  /** Whether to derive a valid user id from a user claim that is not one. By default, a token with such a claim is rejected. */
  readonly mapsUsers?: boolean;
}

export interface Holder {
  readonly principal: Principal;
  /** Null for a service or an administrator whose token names no user. */
  readonly userId: string | null;
}

/** The role names are prefixed, because a token often carries its holder's roles for other applications too. */
export const ROLES = { service: 'triptych-service', admin: 'triptych-admin' } as const;

/**
 * The maximum length comes from OpenID Connect. Control characters are excluded, because the subject is signed together with
 * other fields, and NUL separates those fields.
 */
const SUBJECT = /^\P{Cc}{1,255}$/u;

/**
 * @param exactClaims returns the claims with each number as its source text; called only if a user id is a number
 * @throws AUTHENTICATION_REQUIRED if the token does not identify its holder, or its profiles are malformed
 */
export function holderOf(claims: Claims, rules: ClaimRules, exactClaims: () => Claims): Holder {
  const { user: claim = 'sub', mapsUsers = false } = rules;
  const kind = kindOf(rolesIn(claims, rules));
  const value = claimAt(claims, claim);
  const isNumeric = typeof value === 'number' && (rules.user !== undefined || mapsUsers);
  const subject = isNumeric ? integerIn(claimAt(exactClaims(), claim)) : value;
  const userId = userIdOf(subject, mapsUsers);
  // Many identity providers set the user claim only for users. A service or an administrator without it is named after `sub`.
  const name = kind === 'device' ? userId : isUserId(subject) ? subject : (nameOfSubject(claims) ?? userId);
  if (name !== null) {
    const profiles =
      kind === 'device' && rules.profiles !== undefined ? profilesIn(claims, rules.profiles, mapsUsers, exactClaims) : [];
    return { principal: profiles.length === 0 ? { kind, name } : { kind, name, profiles }, userId };
  }
  const message = `the token's claim ${JSON.stringify(claim)} is not a valid user id`;
  throw tokenRejected('claim-invalid', message, { claim, expected: expectedUser(rules, value), actual: value }, { claim });
}

function expectedUser({ user, mapsUsers = false }: ClaimRules, value: unknown): string {
  if (value === undefined) return 'a user id; TRIPTYCH_AUTH_USER_CLAIM names the claim';
  if (typeof value === 'number')
    return user === undefined && !mapsUsers ? 'a string; set TRIPTYCH_AUTH_USER_CLAIM to accept integers' : 'an integer';
  if (mapsUsers) return 'a non-empty string of well-formed Unicode';
  return '1 to 128 characters of A-Z a-z 0-9 . _ ~ -; set TRIPTYCH_AUTH_MAP_USERS=on to accept other strings';
}

/** Limits the work that a forged token can cause. No real token has this many claims that look like a user id. */
const NAMES_MAX = 20;

/** Returns the names that `holderOf` might give the token's holder. Use it when the claim that holds the user id is not known. */
export function namesIn(claims: Claims): string[] {
  const name = nameOfSubject(claims);
  return [...Object.values(claims).filter(isUserId).slice(0, NAMES_MAX), ...(name === null ? [] : [name])];
}

/** Names a service or an administrator that has no id. The name contains a colon, so it cannot collide with a user id. */
const nameOfSubject = ({ sub }: Claims): string | null =>
  typeof sub === 'string' && SUBJECT.test(sub) && sub !== ANONYMOUS ? `sub:${sub}` : null;

function kindOf(roles: readonly unknown[]): Principal['kind'] {
  if (roles.includes(ROLES.admin)) return 'admin';
  return roles.includes(ROLES.service) ? 'service' : 'device';
}

/**
 * Returns the token's roles. If the claim is an object, a key counts as a role if its value is `true`, or a non-empty object or
 * array (Zitadel's format).
 */
export function rolesIn(claims: Claims, { roles }: ClaimRules): readonly unknown[] {
  const value = claimAt(claims, roles ?? 'roles');
  if (typeof value === 'string') return value.split(' ');
  if (Array.isArray(value)) return value;
  if (roles === undefined || typeof value !== 'object' || value === null) return [];
  const isGranted = (grant: unknown): boolean =>
    grant === true || (typeof grant === 'object' && Object.keys(grant ?? {}).length > 0);
  return Object.entries(value).flatMap(([role, grant]) => (isGranted(grant) ? [role] : []));
}
