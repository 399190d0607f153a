/**
 * A batch token is the retry token of a batch or a clear (see retry-token.ts). It is too large for a header, so it travels in a
 * JSON body. The retry repeats the request, so the token holds only a hash of it. The engine's state is compressed, because the
 * items of a batch differ little from each other.
 *
 * Layout: version 1, the request hash, and the state in DEFLATE format (RFC 1951). test/compatibility/golden/client pins this layout.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { TriptychError } from '@app/contracts';
import { REQUEST_HASH_BYTES } from './batch.js';
import type { PendingBatch } from './list-store.js';
import { seal, sealedMaxBytes, type SealSecret, unseal } from './seal.js';

/** Maximum token length, in characters. A batch that does not fit fails without a token, and its outcome remains unknown. */
export const BATCH_TOKEN_MAX_LENGTH = 128 * 1024;

const VERSION = 1;
const DOMAIN = 'triptych batch token';
const STATE_AT = 1 + REQUEST_HASH_BYTES;

/** Returns the base64url token, or null if it would exceed BATCH_TOKEN_MAX_LENGTH. */
export function sealBatchToken(pending: PendingBatch, principalName: string, secrets: readonly SealSecret[]): string | null {
  const body = Buffer.concat([Uint8Array.of(VERSION), pending.requestHash, deflateRawSync(pending.state)]);
  return body.length > sealedMaxBytes(BATCH_TOKEN_MAX_LENGTH) ? null : seal(DOMAIN, principalName, body, secrets);
}

/** @throws TriptychError RETRY_TOKEN_INVALID unless sealed for this principal. It gives no reason, to hinder forgery. */
export function openBatchToken(text: string, principalName: string, secrets: readonly SealSecret[]): PendingBatch {
  const body = text.length > BATCH_TOKEN_MAX_LENGTH ? null : unseal(DOMAIN, principalName, text, secrets);
  if (body === null || body[0] !== VERSION)
    throw new TriptychError('RETRY_TOKEN_INVALID', 'the retry token is invalid or belongs to another principal');
  return {
    requestHash: Uint8Array.from(body.subarray(1, STATE_AT)),
    state: new Uint8Array(inflateRawSync(body.subarray(STATE_AT))),
  };
}
