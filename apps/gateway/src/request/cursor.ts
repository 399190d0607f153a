/**
 * A page cursor holds the position and id of a page's last item. Cursors need no server state, so they never expire and work on
 * every gateway. They are signed, because the position is passed to a range scan without validation. A cursor is valid only for
 * the row and the caller that it was issued for.
 *
 * Format, before base64url: version 1, an HMAC-SHA256 truncated to 16 bytes, then position, NUL and item in UTF-8.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { type ListRequest, type RowKey, TriptychError } from '@app/contracts';
import type { SealSecret } from '@app/list-store';
import { ANONYMOUS } from '../access/caller.js';

export type PageEnd = NonNullable<ListRequest['after']>;

/** Maximum length in characters. Moving items makes positions grow, but the store keeps them well below this. */
export const CURSOR_MAX_LENGTH = 4096;

const VERSION = 1;
const MAC_BYTES = 16;
const BODY_AT = 1 + MAC_BYTES;
const MAC_DOMAIN = 'triptych cursor 1';
const OWNED_MAC_DOMAIN = 'triptych cursor of an owner 1';

export function sealCursor(end: PageEnd, row: RowKey, owner: string, secrets: readonly SealSecret[]): string {
  const [secret] = secrets;
  if (secret === undefined) throw new RangeError('a cursor needs a secret');
  const body = Buffer.from(`${end.position}\0${end.item}`);
  return Buffer.concat([Buffer.of(VERSION), macOf(body, row, owner, secret), body]).toString('base64url');
}

/**
 * Opens a cursor. Cursors sealed for `ANONYMOUS`, before access control was enabled, are accepted too.
 * @throws CURSOR_INVALID if the cursor was not issued for this row and owner; the error gives no detail that would help a forger
 */
export function openCursor(text: string, row: RowKey, owner: string, secrets: readonly SealSecret[]): PageEnd {
  const bytes = Buffer.from(text, 'base64url');
  // The same bytes have several base64 spellings. Only the canonical one is accepted.
  const canonical = text.length <= CURSOR_MAX_LENGTH && bytes.toString('base64url') === text;
  if (!canonical || bytes.length < BODY_AT || bytes[0] !== VERSION) throw invalid();
  const mac = bytes.subarray(1, BODY_AT);
  const body = bytes.subarray(BODY_AT);
  const isSealedFor = (name: string): boolean => secrets.some((secret) => timingSafeEqual(macOf(body, row, name, secret), mac));
  if (!isSealedFor(owner) && !isSealedFor(ANONYMOUS)) throw invalid();
  const [position, item] = body.toString().split('\0');
  if (position === undefined || item === undefined) throw invalid();
  return { position, item };
}

/** NUL is a safe separator, because ids match ID_PATTERN and table names are fixed. */
function macOf(body: Uint8Array, { table, row }: RowKey, owner: string, { key }: SealSecret): Buffer {
  const domain = owner === ANONYMOUS ? MAC_DOMAIN : `${OWNED_MAC_DOMAIN}\0${owner}`;
  return createHmac('sha256', key).update(`${domain}\0${table}\0${row}\0`).update(body).digest().subarray(0, MAC_BYTES);
}

const invalid = (): TriptychError =>
  new TriptychError('CURSOR_INVALID', 'the cursor is invalid or belongs to another list or user');
