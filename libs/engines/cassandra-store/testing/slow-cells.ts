import type { Clock, Random } from '@app/time';
import { Observable } from 'rxjs';
import type { Cells } from '../cells.js';

const SLOWEST_MS = 10;

/** Delays each call by a few random milliseconds, so that concurrent calls interleave. */
export class SlowCells implements Cells {
  constructor(
    private readonly cells: Cells,
    private readonly clock: Clock,
    private readonly random: Random,
  ) {}

  readonly readItems: Cells['readItems'] = (...call) => this.#later(this.cells.readItems(...call));
  readonly readRow: Cells['readRow'] = (...call) => this.#later(this.cells.readRow(...call));
  readonly readPlaces: Cells['readPlaces'] = (...call) => this.#later(this.cells.readPlaces(...call));
  readonly readTable: Cells['readTable'] = (...call) => this.#later(this.cells.readTable(...call));
  readonly count: Cells['count'] = (...call) => this.#later(this.cells.count(...call));
  readonly write: Cells['write'] = (...call) => this.#later(this.cells.write(...call));

  #later<T>(answer$: Observable<T>): Observable<T> {
    return new Observable((subscriber) => {
      subscriber.add(this.clock.after(SLOWEST_MS * this.random.fraction(), () => subscriber.add(answer$.subscribe(subscriber))));
    });
  }
}
