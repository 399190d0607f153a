/**
 * The `Session-Token` header is returned with every successful response, and when the outcome of a write is unknown. Any gateway
 * accepts the token. A client that sends it reads its own writes and never sees an older list, at any consistency level. The
 * client's next write also supersedes an earlier write whose outcome is unknown.
 *
 * If a client sends requests in parallel, the token from one response does not cover the other requests
 * (docs/use/consistency.md). libs/list-store defines the token.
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

/** Adds a reply's `seen` to the session. An empty `seen` is ignored; it comes from hosted services that do not track sessions. */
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
