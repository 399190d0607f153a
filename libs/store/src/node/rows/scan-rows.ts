/** Lists the rows in a range of the ring, for tools that copy or compare whole tables. */
import { type RowKey, type ScanReply, type ScanRequest } from '@app/contracts';
import { firstTokenOfSlot } from '../../core/ring/token-allocator.js';
import type { RowStore } from './row-store.js';

/**
 * Returns one page of a table's local rows, in token order. Each call examines `limit` rows, including rows of other tables. A
 * page can therefore be short or empty even though more rows follow.
 */
export function scanRows(
  rows: Pick<RowStore, 'rowsByToken' | 'digest'>,
  { table, fromSlot, toSlot, after, limit }: ScanRequest,
): ScanReply {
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
