import type { RowKey } from '@app/contracts';
import type { Cells } from '../cells.js';

/** Prefixes row names, so that tests that share a keyspace each start with empty rows. */
export class PrefixedCells implements Cells {
  constructor(
    private readonly cells: Cells,
    private readonly prefix: string,
  ) {}

  readonly readItems: Cells['readItems'] = (key, ...call) => this.cells.readItems(this.#named(key), ...call);
  readonly readRow: Cells['readRow'] = (key, ...call) => this.cells.readRow(this.#named(key), ...call);
  readonly readPlaces: Cells['readPlaces'] = (key, ...call) => this.cells.readPlaces(this.#named(key), ...call);
  readonly write: Cells['write'] = (key, ...call) => this.cells.write(this.#named(key), ...call);
  readonly readTable: Cells['readTable'] = (...call) => this.cells.readTable(...call);
  readonly count: Cells['count'] = (...call) => this.cells.count(...call);

  #named({ table, row }: RowKey): RowKey {
    return { table, row: `${this.prefix}/${row}` };
  }
}
