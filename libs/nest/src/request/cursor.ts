/**
 * A page cursor holds the position and id of a page's last item. Cursors need no server state, so they never expire and work on
 * every gateway. They are signed, because the position is passed to a range scan without validation. A cursor is valid only for
 * the row, the caller and the order that it was issued for.
 *
 * Format, before base64url: a version byte, an HMAC-SHA256 truncated to 16 bytes, then the body in UTF-8.
 * - Version 1 is for ascending list order, and all releases read it. The body is position, NUL and item.
 * - Version 2 is for every other order, which the HMAC also covers. The body is the sort key, as JSON: [value, position, item].
 *   Releases without sorting reject this version. A fourth element, `true`, stands for `isTrimmed`; older readers ignore it.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { type ListRequest, type RowKey, TriptychError } from '@app/contracts';
import type { SealSecret } from '@app/list-store';
import { ANONYMOUS } from '../access/caller.js';
import { LIST_ORDER, type ListOrder, type SortKey } from '../paging/list-order.js';

export type PageEnd = NonNullable<ListRequest['after']>;

/** Maximum length in characters. Moving items makes positions grow, but the store keeps them well below this. */
export const CURSOR_MAX_LENGTH = 4096;

const MAC_BYTES = 16;
const BODY_AT = 1 + MAC_BYTES;

const versionOf = ({ sort, order }: ListOrder): 1 | 2 => (sort === 'position' && order === 'asc' ? 1 : 2);

/** @param order default: ascending list order */
export function sealCursor(
  end: PageEnd | SortKey,
  row: RowKey,
  owner: string,
  secrets: readonly SealSecret[],
  order = LIST_ORDER,
): string {
  const [secret] = secrets;
  if (secret === undefined) throw new RangeError('a cursor needs a secret');
  const { value = null, position, item, isTrimmed } = end as Partial<SortKey>;
  const version = versionOf(order);
  const key = isTrimmed ? [value, position, item, true] : [value, position, item];
  const body = Buffer.from(version === 1 ? `${position}\0${item}` : JSON.stringify(key));
  return Buffer.concat([Buffer.of(version), macOf(body, order, row, owner, secret), body]).toString('base64url');
}

/**
 * Opens a cursor. Cursors sealed for `ANONYMOUS`, before access control was enabled, are accepted too.
 * @param order default: ascending list order, whose cursors have no `value`
 * @throws CURSOR_INVALID if the cursor was not issued for this row, owner and order; the error gives no detail that would help a forger
 */
export function openCursor(
  text: string,
  row: RowKey,
  owner: string,
  secrets: readonly SealSecret[],
  order = LIST_ORDER,
): PageEnd & Partial<SortKey> {
  const bytes = Buffer.from(text, 'base64url');
  // The same bytes have several base64 spellings. Only the canonical one is accepted.
  const canonical = text.length <= CURSOR_MAX_LENGTH && bytes.toString('base64url') === text;
  if (!canonical || bytes.length < BODY_AT || bytes[0] !== versionOf(order)) throw invalid();
  const mac = bytes.subarray(1, BODY_AT);
  const body = bytes.subarray(BODY_AT);
  const isSealedFor = (name: string): boolean =>
    secrets.some((secret) => timingSafeEqual(macOf(body, order, row, name, secret), mac));
  if (!isSealedFor(owner) && !isSealedFor(ANONYMOUS)) throw invalid();
  if (bytes[0] === 2) {
    const [value, position, item, isTrimmed] = JSON.parse(body.toString()) as [string | null, string, string, true?];
    return { value, position, item, ...(isTrimmed && { isTrimmed }) };
  }
  const [position, item] = body.toString().split('\0');
  if (position === undefined || item === undefined) throw invalid();
  return { position, item };
}

/** NUL is a safe separator, because ids match ID_PATTERN and table names are fixed. */
function macOf(body: Uint8Array, order: ListOrder, { table, row }: RowKey, owner: string, { key }: SealSecret): Buffer {
  const format = versionOf(order) === 1 ? '1' : `2 ${order.sort} ${order.order}`;
  const domain = owner === ANONYMOUS ? `triptych cursor ${format}` : `triptych cursor of an owner ${format}\0${owner}`;
  return createHmac('sha256', key).update(`${domain}\0${table}\0${row}\0`).update(body).digest().subarray(0, MAC_BYTES);
}

const invalid = (): TriptychError =>
  new TriptychError('CURSOR_INVALID', 'the cursor is invalid or belongs to another list, user or sort order');
