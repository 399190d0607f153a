/** Lists the rows in a range of the ring, for tools that copy or compare whole tables. */
import { type RowKey, type ScanReply, type ScanRequest, TriptychError } from '@app/contracts';
import { firstTokenOfSlot, SLOT_COUNT } from '../../core/ring/token-allocator.js';
import type { RowStore } from './row-store.js';

const LIMIT_MAX = 1_000;

/**
 * Returns one page of a table's local rows, in token order. Each call examines `limit` rows, including rows of other tables. A
 * page can therefore be short or empty even though more rows follow.
 * @throws TriptychError REQUEST_INVALID
 */
export function scanRows(
  rows: Pick<RowStore, 'rowsByToken' | 'digest'>,
  { table, fromSlot, toSlot, after, limit }: ScanRequest,
): ScanReply {
  const isRange =
    Number.isInteger(fromSlot) && Number.isInteger(toSlot) && fromSlot >= 0 && fromSlot < toSlot && toSlot <= SLOT_COUNT;
  if (!isRange)
    throw new TriptychError('REQUEST_INVALID', `a scan needs integer slots with 0 <= fromSlot < toSlot <= ${SLOT_COUNT}`);
  if (!Number.isInteger(limit) || limit < 1 || limit > LIMIT_MAX)
    throw new TriptychError('REQUEST_INVALID', `limit must be between 1 and ${LIMIT_MAX}`);
  const keys: RowKey[] = [];
  let more = false;
  rows.rowsByToken(after ?? firstTokenOfSlot(fromSlot), firstTokenOfSlot(toSlot), (key) => {
    more = keys.length === limit;
    if (!more) keys.push(key);
    return !more;
  });
  const found = keys.filter((key) => key.table === table).map((key) => ({ row: key.row, digest: rows.digest(key) }));
  return { rows: found, lookedTo: more ? keys.at(-1)! : null };
}
