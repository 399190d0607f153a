/** Reads one page of a copy in key order (sorted-copy.ts). A row that is too large or may be damaged is left to the sync. */
import type { RowKey } from '@app/contracts';
import type { LeafRange } from '../../core/merkle/leaf-ranges.js';
import { isHeaderKey, ROWS_START, rowOfRecordKey } from '../../core/row/row-keys.js';
import { RowNames } from '../../core/row/row-names.js';
import { MAX_KEY_BYTES } from '../../ports/storage-engine.js';
import type { RecordReader } from '../rows/row-records.js';
import type { RowStore } from '../rows/row-store.js';
import type { StoredRecord, StoredRow } from '../rows/stored-row.js';

export interface SortedPage {
  readonly rows: readonly StoredRow[];
  /** The row to resume after, or null at the end of the table. */
  readonly last: RowKey | null;
}

const END = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);
/** Each row that the scan passes counts as this much more, which limits the rows of a page and the time to read it. */
const ROW_COST_BYTES = 256;

/** @throws STORE_RECORD_CORRUPT if the table cannot be read */
export function readSortedPage(
  { engine, rows }: { readonly engine: RecordReader; readonly rows: Pick<RowStore, 'storedRow'> },
  ranges: readonly LeafRange[],
  after: RowKey | null,
  { pageBytes, rowBytes }: { readonly pageBytes: number; readonly rowBytes: number },
): SortedPage {
  const whole: StoredRow[] = [];
  let last = after;
  for (let leftBytes = pageBytes; leftBytes > 0;) {
    const found: { readonly key: RowNames; readonly header: StoredRecord }[] = [];
    const first = last;
    const start = last === null ? ROWS_START : Buffer.from(`${last.table}\0${last.row}\x01`, 'latin1');
    engine.scan({ start, end: END }, (recordKey, record) => {
      // The key of a damaged record may be out of order, so the scan must not resume from it.
      const key = record && rowOfRecordKey(recordKey);
      if (key === null) return true;
      last = key;
      leftBytes -= ROW_COST_BYTES;
      // The next scan skips the other records of a split row.
      if (!isHeaderKey(recordKey, key)) return false;
      const names = new RowNames(key.table, key.row);
      if (hasLeaf(ranges, names.leaf)) {
        found.push({ key: names, header: { key: Buffer.from(recordKey), value: Buffer.from(record!) } });
        leftBytes -= recordKey.length + record!.length;
      }
      return leftBytes > 0;
    });
    if (last === first) return { rows: whole, last: null };
    for (const { key, header } of found) {
      const row = rows.storedRow(key, rowBytes, header);
      if (row !== null) whole.push(row);
      if (row?.inline == null) leftBytes -= row?.byteCount ?? rowBytes;
    }
  }
  return { rows: whole, last };
}

function hasLeaf(ranges: readonly LeafRange[], leaf: number): boolean {
  let low = 0;
  for (let high = ranges.length; low < high;) {
    const middle = (low + high) >> 1;
    if (ranges[middle]!.end <= leaf) low = middle + 1;
    else high = middle;
  }
  return low < ranges.length && ranges[low]!.start <= leaf;
}
