/**
 * The `Session-Token` header: returned with every answer and with writes of unknown outcome, and accepted at every gateway. With it a
 * device reads its own writes and never sees an older list, at any level; its next write overrides one of unknown outcome. The token of
 * one of several parallel requests does not know of the others (docs/API.md). The token itself is defined in libs/list-store.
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

/** The session after a reply about the row. Hosted services that keep no such record reply with an empty `seen`. */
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

/** Adds the token of a session with a write of unknown outcome to the reply, before the error filter sends it. */
export function setSessionTokenOfFailure(
  reply: FastifyReply,
  failure: Failure,
  row: RowKey,
  { session, context }: SessionCall,
  secrets: readonly SealSecret[],
): void {
  if (failure?.seen !== undefined) setSessionToken(reply, sessionAfter(session, row, failure.seen), context, secrets);
}
