/**
 * Session tokens, retry tokens, cursors and event ids are sealed for the caller that receives them. Values sealed before access
 * control was enabled belong to the anonymous caller. They remain valid for the rows that their holder may now access.
 *
 * While access control is being rolled out, a client can also send a value from a gateway that has it to a gateway that does not.
 * That gateway allows everything anyway, so it trusts the identity that the client claims.
 */
import type { FastifyRequest } from 'fastify';
import { ANONYMOUS } from './caller.js';
import { namesIn } from './claims.js';
import { unverifiedClaims } from './token-authenticator.js';

type Request = Pick<FastifyRequest, 'caller' | 'params' | 'headers'>;

/** Yields the owners for which a value in this request may have been sealed, most likely first. */
export function* ownersOf({ caller, params, headers }: Request): Generator<string> {
  const { name } = caller.principal;
  yield name;
  if (name !== ANONYMOUS) {
    yield ANONYMOUS;
    return;
  }
  const { userId } = params as { readonly userId?: string };
  if (userId !== undefined) yield userId;
  yield* namesIn(unverifiedClaims(headers.authorization));
}

/** Calls `open` with each possible owner until it does not throw. */
export function openFor<T>(request: Request, open: (owner: string) => T): T {
  let refusal: unknown;
  for (const owner of ownersOf(request)) {
    try {
      return open(owner);
    } catch (error) {
      refusal = error;
    }
  }
  throw refusal;
}
