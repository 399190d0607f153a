/**
 * Determines at startup whether lists are readable. A node that starts from a backup or an empty disk must sync its rows before
 * it counts toward a quorum. Until enough nodes have synced, most reads fail with 503 even though every connection is healthy.
 *
 * The check divides the ring into 64 parts and reads one row in each part. The row need not exist. The check passes once every
 * part has been read successfully; later failures are outages and do not affect readiness. The check also passes if some parts
 * are readable and it makes no progress for a minute, because serving some lists is better than serving none.
 */
import { type RowKey, serviceContext, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { tokenOf } from '@app/store';
import type { Cancel, Clock } from '@app/time';
import { catchError, forkJoin, map, type Observable, of, Subscription } from 'rxjs';

export interface FirstReadsPorts {
  readonly store: Pick<ListStore, 'list'>;
  readonly clock: Clock;
  /** Any table. */
  readonly table: string;
}

const PARTS_BITS = 6;
const PARTS = 2 ** PARTS_BITS;
const AT_ONCE = 8;
const RETRY_MS = 250;
const READ_TIMEOUT_MS = 1_000;
const PATIENCE_MS = 60_000;

export class FirstReads {
  readonly #waiting: Set<RowKey>;
  #reading = new Subscription();
  #cancelRetry: Cancel = () => {};
  #lastSuccessMs = 0;

  constructor(private readonly ports: FirstReadsPorts) {
    this.#waiting = new Set(rowInEachPart(ports.table));
  }

  /** Starts reading. Returns a function that stops it. */
  begin(): Cancel {
    this.#lastSuccessMs = this.ports.clock.monotonicMs();
    this.#readSome();
    return () => {
      this.#cancelRetry();
      this.#reading.unsubscribe();
    };
  }

  /** Returns why lists are not readable yet, or null. Once it has returned null, it always does. */
  unavailableReason(): TriptychError | null {
    if (this.#waiting.size === 0) return null;
    const percent = Math.floor((100 * (PARTS - this.#waiting.size)) / PARTS);
    return new TriptychError(
      'STORE_NOT_SYNCED',
      `${percent}% of all lists can be read so far: store nodes are still syncing their rows`,
      { percent },
    );
  }

  #readSome(): void {
    const { clock } = this.ports;
    const rows = [...this.#waiting].slice(0, AT_ONCE);
    if (rows.length === 0) return;
    this.#reading = forkJoin(rows.map((row) => this.#canRead(row))).subscribe((readable) => {
      for (const [at, row] of rows.entries()) {
        this.#waiting.delete(row);
        // Move the row to the back of the queue, since other rows may be readable.
        if (!readable[at]) this.#waiting.add(row);
      }
      if (readable.includes(true)) this.#lastSuccessMs = clock.monotonicMs();
      else if (this.#waiting.size < PARTS && clock.monotonicMs() - this.#lastSuccessMs > PATIENCE_MS) this.#waiting.clear();
      this.#cancelRetry = clock.after(readable.includes(false) ? RETRY_MS : 0, () => this.#readSome());
    });
  }

  #canRead(row: RowKey): Observable<boolean> {
    const { clock, store } = this.ports;
    const context = serviceContext('first-reads', clock.monotonicMs() + READ_TIMEOUT_MS);
    return store.list({ ...row, limit: 1, level: 'QUORUM' }, context).pipe(
      map(() => true),
      catchError(() => of(false)),
    );
  }
}

function rowInEachPart(table: string): Iterable<RowKey> {
  const rows = new Map<bigint, RowKey>();
  for (let number = 0; rows.size < PARTS; number++) {
    const row = `first-read:${number}`;
    const part = tokenOf(table, row) >> BigInt(64 - PARTS_BITS);
    if (!rows.has(part)) rows.set(part, { table, row });
  }
  return rows.values();
}
