/**
 * Session tokens, retry tokens, cursors and event ids are sealed (signed) for the caller that receives them. That caller is the
 * value's owner. Values sealed before access control was enabled are owned by the anonymous caller. Any caller can still use such
 * a value, but only for rows that the caller may access.
 *
 * During the rollout of access control, the reverse can also happen: a gateway without access control receives a value that was
 * sealed for a named caller. Such a gateway allows everything anyway, so it trusts the identity that the client claims.
 */
import type { Principal } from '@app/contracts';
import { ANONYMOUS, NOBODY } from './caller.js';

/** Returns the owner for which to seal a value. The values of an anonymous caller remain valid after the caller has signed in. */
export const ownerOf = ({ name }: Principal): string => (name === NOBODY.name ? ANONYMOUS : name);

/** Calls `open` with each possible owner, and returns the first result. Throws the last error if every call throws. */
export function openFor<T>(owners: Iterable<string>, open: (owner: string) => T): T {
  let refusal: unknown;
  for (const owner of owners) {
    try {
      return open(owner);
    } catch (error) {
      refusal = error;
    }
  }
  throw refusal;
}
