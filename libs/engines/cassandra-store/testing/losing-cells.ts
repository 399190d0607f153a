import { type RowKey, TriptychError } from '@app/contracts';
import { concatMap, type Observable, throwError } from 'rxjs';
import type { Coordinated, CellCall, Cells, Mutation } from '../cells.js';

/** Makes one write of items time out for each entry of `lost`. The write is applied first if the entry is true. */
export class LosingCells implements Cells {
  readonly lost: boolean[] = [];

  constructor(private readonly cells: Cells) {}

  readItems: Cells['readItems'] = (...call) => this.cells.readItems(...call);
  readRow: Cells['readRow'] = (...call) => this.cells.readRow(...call);
  readPlaces: Cells['readPlaces'] = (...call) => this.cells.readPlaces(...call);
  readonly readTable: Cells['readTable'] = (...call) => this.cells.readTable(...call);
  readonly count: Cells['count'] = (...call) => this.cells.count(...call);

  write(key: RowKey, mutation: Mutation, call: CellCall): Observable<Coordinated> {
    const isApplied = mutation.changes.length === 0 ? undefined : this.lost.shift();
    if (isApplied === undefined) return this.cells.write(key, mutation, call);
    const timeout$ = throwError(() => new TriptychError('STORE_WRITE_TIMEOUT', 'the reply was lost'));
    return isApplied ? this.cells.write(key, mutation, call).pipe(concatMap(() => timeout$)) : timeout$;
  }
}
