/** Walks the records of rows in the order in which they are stored. This is the cheapest way to read all rows. */
import type { RowKey } from '@app/contracts';
import { ROWS_START, rowOfRecordKey } from '../../core/row/row-keys.js';
import { RowNames } from '../../core/row/row-names.js';
import { MAX_KEY_BYTES, type StorageEngine } from '../../ports/storage-engine.js';

/** Each record costs this much, in addition to what its reader spends. */
const RECORD_COST_BYTES = 256;
export const END_OF_KEYS = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);

/** Returns the position that follows all records of a row. */
export const positionAfter = ({ table, row }: RowKey): Uint8Array => Buffer.from(`${table}\0${row}\x01`, 'latin1');

export class KeyCursor {
  /** Its first `#length` bytes are the position. It is reused, because a copy for each record would double the cost of a walk. */
  readonly #position = Buffer.allocUnsafe(MAX_KEY_BYTES + 2);
  #length = 0;

  /**
   * @param from the first key to read; default: that of the first row
   * @param budgetBytes the cursor stops once it has spent this much, or once `isLate` returns true
   */
  constructor(
    private readonly table: Pick<StorageEngine, 'scan'>,
    from: Uint8Array = ROWS_START,
    private budgetBytes = Infinity,
    private readonly isLate = (): boolean => false,
  ) {
    this.#moveTo(from);
  }

  /** The first key that the cursor has not passed. */
  get position(): Uint8Array {
    return Buffer.from(this.#position.subarray(0, this.#length));
  }

  get hasBudget(): boolean {
    return this.budgetBytes > 0 && !this.isLate();
  }

  spend(bytes: number): void {
    this.budgetBytes -= bytes;
  }

  /**
   * Visits at least one record, and more while the budget lasts. Returns true at the end of the table.
   * @param visit returns false to stop before this record. The rules of `StorageEngine.scan` apply.
   * @throws STORE_RECORD_CORRUPT if the table cannot be read
   */
  read(visit: (row: RowNames, key: Uint8Array, record: Uint8Array | null) => boolean): boolean {
    let isAtEnd = true;
    this.table.scan({ start: this.position, end: END_OF_KEYS }, (key, record) => {
      const row = rowOfRecordKey(key);
      if (row === null) return true;
      isAtEnd = visit(new RowNames(row.table, row.row), key, record);
      // The key of a damaged record may be out of order, so the walk must not resume from it.
      if (!isAtEnd || record === null) return isAtEnd;
      this.#moveTo(key);
      this.#position[this.#length++] = 0;
      this.spend(RECORD_COST_BYTES);
      return (isAtEnd = this.hasBudget);
    });
    return isAtEnd;
  }

  /** Moves past the remaining records of a row. */
  skip(row: RowKey): void {
    this.#moveTo(positionAfter(row));
    this.spend(RECORD_COST_BYTES);
  }

  #moveTo(key: Uint8Array): void {
    // No record has a longer key, but a request may name such a row.
    const kept = key.length > MAX_KEY_BYTES + 1 ? key.subarray(0, MAX_KEY_BYTES + 1) : key;
    this.#position.set(kept);
    this.#length = kept.length;
  }
}
