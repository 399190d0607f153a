/** Lets a gateway report the lag of all followers on Cassandra, where no store node reads their progress. */
import { catchError, ignoreElements, map, type Observable, of, repeat, tap, toArray } from 'rxjs';
import { pause } from '@app/circuit';
import {
  FOLLOWER_PRINCIPAL,
  type FollowerLag,
  isProgressRow,
  type Item,
  LEASE_CALL_TIMEOUT_MS,
  serviceContext,
  SYSTEM_TABLE,
} from '@app/contracts';
import { decodeProgress, type ListStore, type ProgressRow, readList, StoredLags, type TableScan } from '@app/list-store';
import { pacedScan } from '@app/paced-scan';
import type { Clock } from '@app/time';
import { ScanFeed } from './scan-feed.js';

const READ_EVERY_MS = 5_000;

export class ScannedLags {
  readonly #stored: StoredLags;
  #rows: readonly ProgressRow[] = [];

  constructor(
    private readonly store: Pick<ListStore, 'list'> & TableScan,
    private readonly clock: Clock,
  ) {
    this.#stored = new StoredLags(ScanFeed.STORE_ID, clock);
  }

  /** Reads the progress until it is unsubscribed. A gateway that cannot read it reports nothing, and leaves that to the others. */
  watch(): Observable<never> {
    const { store, clock } = this;
    const context = () => serviceContext(FOLLOWER_PRINCIPAL, clock.monotonicMs() + LEASE_CALL_TIMEOUT_MS);
    return pacedScan({ engine: store, context }, { table: SYSTEM_TABLE, part: 0, parts: 1 }, ({ row }) => {
      const key = { table: SYSTEM_TABLE, row };
      return isProgressRow(key) ? readList(store, key, context).pipe(map((items) => ({ key, items: inUse(items) }))) : null;
    }).pipe(
      toArray(),
      catchError(() => of([])),
      tap((rows) => (this.#rows = rows)),
      repeat({ delay: () => pause(clock, READ_EVERY_MS) }),
      ignoreElements(),
    );
  }

  read(): FollowerLag[] {
    return this.#stored.of(this.#rows);
  }
}

/** Omits a follower that was rolled back to 0.4.0, whose claims have no state. It saves no progress here, and reports its own lag. */
function inUse(items: readonly Item[]): Item[] {
  const isOfFormer = ({ item, value }: Item): boolean =>
    item.split('.')[2] === 'member' && !('state' in Object(decodeProgress(value)));
  return [...Map.groupBy(items, ({ item }) => item.split('.')[0]).values()].filter((own) => !own.some(isOfFormer)).flat();
}
