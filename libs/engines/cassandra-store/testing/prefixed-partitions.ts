import type { RowKey } from '@app/contracts';
import { map } from 'rxjs';
import type { Partitions } from '../partitions.js';

/** Prefixes row names, so that tests that share a keyspace each start with empty rows. */
export class PrefixedPartitions implements Partitions {
  constructor(
    private readonly partitions: Partitions,
    private readonly prefix: string,
  ) {}

  readonly readItems: Partitions['readItems'] = (key, ...call) => this.partitions.readItems(this.#named(key), ...call);
  readonly readRow: Partitions['readRow'] = (key, ...call) => this.partitions.readRow(this.#named(key), ...call);
  readonly readPlaces: Partitions['readPlaces'] = (key, ...call) => this.partitions.readPlaces(this.#named(key), ...call);
  readonly write: Partitions['write'] = (key, ...call) => this.partitions.write(this.#named(key), ...call);
  readonly readTable: Partitions['readTable'] = (...call) => this.partitions.readTable(...call);
  /** The rows of other tests get a name that belongs to no list. */
  readonly readHolders: Partitions['readHolders'] = (...call) =>
    this.partitions
      .readHolders(...call)
      .pipe(
        map(({ holders, hasMore }) => ({
          holders: holders.map(({ token, row }) => ({
            token,
            row: row.startsWith(`${this.prefix}/`) ? row.slice(this.prefix.length + 1) : 'foreign',
          })),
          hasMore,
        })),
      );
  readonly count: Partitions['count'] = (...call) => this.partitions.count(...call);

  #named({ table, row }: RowKey): RowKey {
    return { table, row: `${this.prefix}/${row}` };
  }
}
