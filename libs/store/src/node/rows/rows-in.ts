import type { RowKey } from '@app/contracts';
import { rowOfRecordKey, ROWS_START } from '../../core/row/row-keys.js';
import { MAX_KEY_BYTES } from '../../ports/storage-engine.js';
import { keysOf, type RecordReader } from './row-records.js';

const END_OF_KEYS = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);

/**
 * Yields row keys, sorted by table and row name.
 * @param only restricts the scan to this table; default: all tables
 * @param prefix restricts the scan of that table to the rows whose names start with this text
 */
export function* rowsIn(table: Pick<RecordReader, 'scan'>, only?: string, prefix = ''): Generator<RowKey> {
  let from: Uint8Array = only === undefined ? ROWS_START : Buffer.from(`${only}\0${prefix}`, 'latin1');
  const end = only === undefined ? END_OF_KEYS : Buffer.from(`${only}\x01`, 'latin1');
  for (;;) {
    let found = null as Uint8Array | null;
    table.scan({ start: from, end }, (recordKey) => {
      found = Uint8Array.from(recordKey);
      return false;
    });
    if (found === null) return;
    const key = rowOfRecordKey(found);
    if (key?.row.startsWith(prefix) === false) return;
    if (key !== null) yield key;
    from = key === null ? Buffer.concat([found, Buffer.of(0)]) : keysOf(key).all().end;
  }
}
