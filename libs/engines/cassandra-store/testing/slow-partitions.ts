import type { Clock, Random } from '@app/time';
import { Observable } from 'rxjs';
import type { Partitions } from '../partitions.js';

const SLOWEST_MS = 10;

/** Delays each call by a few random milliseconds, so that concurrent calls interleave. */
export class SlowPartitions implements Partitions {
  constructor(
    private readonly partitions: Partitions,
    private readonly clock: Clock,
    private readonly random: Random,
  ) {}

  readonly readItems: Partitions['readItems'] = (...call) => this.#later(this.partitions.readItems(...call));
  readonly readRow: Partitions['readRow'] = (...call) => this.#later(this.partitions.readRow(...call));
  readonly readPlaces: Partitions['readPlaces'] = (...call) => this.#later(this.partitions.readPlaces(...call));
  readonly readTable: Partitions['readTable'] = (...call) => this.#later(this.partitions.readTable(...call));
  readonly readHolders: Partitions['readHolders'] = (...call) => this.#later(this.partitions.readHolders(...call));
  readonly count: Partitions['count'] = (...call) => this.#later(this.partitions.count(...call));
  readonly write: Partitions['write'] = (...call) => this.#later(this.partitions.write(...call));

  #later<T>(answer$: Observable<T>): Observable<T> {
    return new Observable((subscriber) => {
      subscriber.add(this.clock.after(SLOWEST_MS * this.random.fraction(), () => subscriber.add(answer$.subscribe(subscriber))));
    });
  }
}
