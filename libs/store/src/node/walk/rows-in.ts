/** Lists the rows of a table that serves no requests, such as one that was rebuilt from a backup, or a few rows with a prefix. */
import type { RowKey } from '@app/contracts';
import { knob } from '../../core/knob.js';
import type { RecordReader } from '../rows/row-records.js';
import { KeyCursor } from './key-cursor.js';

const ROWS_A_SCAN_MAX = 256;

/**
 * Yields row keys, sorted by table and row name.
 * @param only restricts the scan to this table; default: all tables
 * @param prefix restricts the scan of that table to the rows whose names start with this text
 */
export function* rowsIn(reader: Pick<RecordReader, 'scan'>, only?: string, prefix = ''): Generator<RowKey> {
  const cursor = new KeyCursor(reader, only === undefined ? undefined : Buffer.from(`${only}\0${prefix}`, 'latin1'));
  // Start with one row, because many callers need no more.
  for (let limit = 1; ; limit = Math.min(2 * limit, knob(ROWS_A_SCAN_MAX))) {
    const rows: RowKey[] = [];
    cursor.read(({ table, row }) => {
      const last = rows.at(-1);
      // Stop at the second record of a split row, and skip its other records.
      if (row === last?.row && table === last.table) return false;
      return table === (only ?? table) && row.startsWith(prefix) && rows.push({ table, row }) < limit;
    });
    if (rows.length === 0) return;
    cursor.skip(rows.at(-1)!);
    yield* rows;
  }
}
