/**
 * The `Session-Token` header is returned with every successful response and with writes of unknown outcome. Any gateway accepts
 * it. A client that sends it reads its own writes and never sees an older list, at any level, and its next write supersedes a
 * write of unknown outcome. The token from one of several parallel requests does not cover the others (docs/use/consistency.md).
 * libs/list-store defines the token.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { CallContext, RowKey } from '@app/contracts';
import { type SealSecret, type SessionMemory, SessionToken } from '@app/list-store';
import { openFor } from '../access/owners.js';
import type { Failure } from './retry-token-header.js';

interface SessionCall {
  readonly context: CallContext;
  /** The session as of this request. */
  readonly session: SessionToken;
}

/** @throws SESSION_TOKEN_INVALID */
export function sessionOf(request: FastifyRequest, secrets: readonly SealSecret[], memory: SessionMemory): SessionToken {
  const token = request.headers['session-token'];
  // Many clients send an empty header for a value that they do not have yet.
  return !token
    ? SessionToken.begin(memory)
    : openFor(request, (owner) => SessionToken.open(String(token), owner, secrets, memory));
}

/** Returns the session updated with a reply. Hosted services that do not track sessions reply with an empty `seen`. */
export function sessionAfter(session: SessionToken, row: RowKey, seen: Uint8Array): SessionToken {
  return seen.length === 0 ? session : session.after(row, seen);
}

export function setSessionToken(
  reply: FastifyReply,
  session: SessionToken,
  { principal }: CallContext,
  secrets: readonly SealSecret[],
): void {
  void reply.header('session-token', session.seal(principal.name, secrets));
}

/** Sets the session token after a write of unknown outcome. Call it before the error filter sends the response. */
export function setSessionTokenOfFailure(
  reply: FastifyReply,
  failure: Failure,
  row: RowKey,
  { session, context }: SessionCall,
  secrets: readonly SealSecret[],
): void {
  if (failure?.seen !== undefined) setSessionToken(reply, sessionAfter(session, row, failure.seen), context, secrets);
}
