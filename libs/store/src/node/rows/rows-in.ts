import type { RowKey } from '@app/contracts';
import { knob } from '../../core/knob.js';
import { rowOfRecordKey, ROWS_START } from '../../core/row/row-keys.js';
import { MAX_KEY_BYTES } from '../../ports/storage-engine.js';
import { keysOf, type RecordReader } from './row-records.js';

const ROWS_A_SCAN_MAX = 256;
const END_OF_KEYS = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);

/**
 * Yields row keys, sorted by table and row name.
 * @param only restricts the scan to this table; default: all tables
 * @param prefix restricts the scan of that table to the rows whose names start with this text
 */
export function* rowsIn(table: Pick<RecordReader, 'scan'>, only?: string, prefix = ''): Generator<RowKey> {
  let from: Uint8Array = only === undefined ? ROWS_START : Buffer.from(`${only}\0${prefix}`, 'latin1');
  const end = only === undefined ? END_OF_KEYS : Buffer.from(`${only}\x01`, 'latin1');
  // Start with one row, because many callers need no more.
  for (let limit = 1; ; limit = Math.min(2 * limit, knob(ROWS_A_SCAN_MAX))) {
    const rows: RowKey[] = [];
    table.scan({ start: from, end }, (recordKey) => {
      const [key, last] = [rowOfRecordKey(recordKey), rows.at(-1)];
      if (key === null) return true;
      // Stop at the second record of a split row, so that the next scan skips the row's other records.
      if (key.row === last?.row && key.table === last.table) return false;
      return key.row.startsWith(prefix) && rows.push(key) < limit;
    });
    if (rows.length === 0) return;
    from = keysOf(rows.at(-1)!).all().end;
    yield* rows;
  }
}
