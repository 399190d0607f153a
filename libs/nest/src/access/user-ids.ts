/**
 * Maps the subjects of an identity provider, such as `auth0|123` or an e-mail address, to user ids. Lists are stored under these
 * ids, so the mapping must never change. It uses a hash, because no reversible encoding fits every subject into the 128
 * characters of an id.
 */
import { hash } from 'node:crypto';
import { ID_PATTERN, TriptychError } from '@app/contracts';
import { ANONYMOUS } from './caller.js';

/** The path alias for the token's user. */
export const ME = 'me';

const PREFIX = 'sha256~';

export const isUserId = (claim: unknown): claim is string =>
  typeof claim === 'string' && ID_PATTERN.test(claim) && claim !== ANONYMOUS;

/**
 * Returns the user id for a subject. A subject that is a valid id is returned unchanged, unless it is reserved or could collide
 * with the mapped id of another subject.
 * @returns null if the subject is not a non-empty, well-formed string. Lone surrogates are rejected because UTF-8 would encode
 *   them all as the same bytes.
 */
export function mappedUserId(subject: unknown): string | null {
  if (typeof subject !== 'string' || subject === '' || /\p{Surrogate}/u.test(subject)) return null;
  const isKept = subject !== ME && !subject.startsWith(PREFIX) && isUserId(subject);
  return isKept ? subject : PREFIX + hash('sha256', subject, 'hex');
}

/**
 * Returns the id of a user, group or item for any text, such as `auth0|123` or a URL. A valid id is unchanged, unless it is `me` or
 * `anonymous`, or begins with `sha256~`. Any other text becomes `sha256~` and its hash, so encode a text only once.
 * @throws TriptychError REQUEST_INVALID if the text is empty or has a lone surrogate
 */
export function encodeId(text: string): string {
  const id = mappedUserId(text);
  if (id === null) throw new TriptychError('REQUEST_INVALID', 'an id needs well-formed text that is not empty');
  return id;
}

/** Returns the user id that a value in a token stands for, or null if there is none. */
export const userIdOf = (subject: unknown, mapsUsers: boolean): string | null =>
  mapsUsers ? mappedUserId(subject) : isUserId(subject) ? subject : null;

/** Returns the source text of a number if it is an integer, and otherwise undefined. */
export const integerIn = (text: unknown): unknown => (/^-?\d+$/.test(String(text)) ? text : undefined);
