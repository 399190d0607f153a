import { type RowKey, TriptychError } from '@app/contracts';
import { concatMap, type Observable, throwError } from 'rxjs';
import type { Coordinated, PartitionCall, Partitions, Mutation } from '../partitions.js';

/** Makes one write of items time out for each entry of `lost`. The write is applied first if the entry is true. */
export class LosingPartitions implements Partitions {
  readonly lost: boolean[] = [];

  constructor(private readonly partitions: Partitions) {}

  readItems: Partitions['readItems'] = (...call) => this.partitions.readItems(...call);
  readRow: Partitions['readRow'] = (...call) => this.partitions.readRow(...call);
  readPlaces: Partitions['readPlaces'] = (...call) => this.partitions.readPlaces(...call);
  readonly readTable: Partitions['readTable'] = (...call) => this.partitions.readTable(...call);
  readonly readHolders: Partitions['readHolders'] = (...call) => this.partitions.readHolders(...call);
  readonly count: Partitions['count'] = (...call) => this.partitions.count(...call);

  write(key: RowKey, mutation: Mutation, call: PartitionCall): Observable<Coordinated> {
    const isApplied = mutation.changes.length === 0 ? undefined : this.lost.shift();
    if (isApplied === undefined) return this.partitions.write(key, mutation, call);
    const timeout$ = throwError(() => new TriptychError('STORE_WRITE_TIMEOUT', 'the reply was lost'));
    return isApplied ? this.partitions.write(key, mutation, call).pipe(concatMap(() => timeout$)) : timeout$;
  }
}
