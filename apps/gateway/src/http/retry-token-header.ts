/**
 * The `Retry-Token` header is returned when the outcome of a write is unknown. The client sends it with the retry, to any
 * gateway. libs/list-store defines the token.
 */
import type { IncomingMessage } from 'node:http';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { type CallContext, type RowKey, TriptychError } from '@app/contracts';
import { openRetryToken, type PendingWrite, type SealSecret, sealRetryToken, type WriteFailure } from '@app/list-store';
import { openFor } from '../access/owners.js';

/** @throws RETRY_TOKEN_INVALID if the token is invalid, or belongs to another row or item */
export function pendingOf(
  request: FastifyRequest,
  { table, row, item }: RowKey & { readonly item: string },
  secrets: readonly SealSecret[],
): PendingWrite | undefined {
  const token = request.headers['retry-token'];
  if (!token) return undefined;
  const pending = openFor(request, (owner) => openRetryToken(String(token), owner, secrets));
  if (pending.table === table && pending.row === row && pending.item === item) return pending;
  throw new TriptychError('RETRY_TOKEN_INVALID', 'the retry token belongs to another user or film');
}

/** Any thrown value; only a `WriteFailure` has these fields. */
export type Failure = Partial<WriteFailure> | null | undefined;

/** Adds the retry token to the reply. Call it before the error filter sends the response. */
export function setRetryToken(
  reply: FastifyReply,
  failure: Failure,
  { principal }: CallContext,
  secrets: readonly SealSecret[],
): void {
  const token = failure?.pending === undefined ? null : sealRetryToken(failure.pending, principal.name, secrets);
  if (token !== null) void reply.header('retry-token', token);
}

/**
 * Echoes the request's retry token. Use it when a rejection has no newer token, because the outcome of the earlier write is still
 * unknown. Without a token, the client would start a new operation, which could bring back a film that has since been removed.
 */
export function echoRetryToken({ headers }: Pick<IncomingMessage, 'headers'>): { readonly 'retry-token'?: string } {
  const token = headers['retry-token'];
  return !token ? {} : { 'retry-token': String(token) };
}
