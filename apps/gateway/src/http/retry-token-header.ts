/**
 * The `Retry-Token` header is returned when the outcome of a write is unknown. The client sends it with the retry, to any
 * gateway. If a request makes several writes, the header has one token for each, separated by commas. libs/contracts/list-store defines the
 * token.
 */
import type { IncomingMessage } from 'node:http';
import { openRetryToken, type PendingWrite, type SealSecret, sealRetryToken } from '@app/list-store';
import { openFor, ownersOf } from '../access/owners.js';

/** @throws RETRY_TOKEN_INVALID */
export function openRetryTokens(request: Parameters<typeof ownersOf>[0], secrets: readonly SealSecret[]): PendingWrite[] {
  const header = request.headers['retry-token'];
  if (!header) return [];
  return String(header)
    .split(',')
    .map((token) => openFor(ownersOf(request), (owner) => openRetryToken(token.trim(), owner, secrets)));
}

/** Returns the value of the header, which is empty if there is no token. A write that is too large for a token is left out. */
export function sealRetryTokens(writes: readonly PendingWrite[], owner: string, secrets: readonly SealSecret[]): string {
  return writes.flatMap((write) => sealRetryToken(write, owner, secrets) ?? []).join(',');
}

/**
 * Echoes the request's retry token. Use it when a rejection has no newer token, because the outcome of the earlier write is still
 * unknown. Without a token, the client would start a new operation, which could bring back a film that has since been removed.
 */
export function echoRetryToken({ headers }: Pick<IncomingMessage, 'headers'>): { readonly 'retry-token'?: string } {
  const token = headers['retry-token'];
  return !token ? {} : { 'retry-token': String(token) };
}
