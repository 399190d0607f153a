/**
 * Tells after a start whether lists can be read. Store nodes that start from copies or on lost disks compare their rows before they count
 * towards a quorum, and until enough of them are done no connection shows that most lists answer 503.
 *
 * So one row in each of 64 parts of the ring is read, until each was read once. Nobody has to have written them. Later failures are outages,
 * and no reason to send clients away. If some parts can be read and no further one for a minute, some lists are better than none.
 */
import { type CallContext, type RowKey, TriptychError } from '@app/contracts';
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

  /** Begins to read. Returns a function that ends it. */
  begin(): Cancel {
    this.#lastSuccessMs = this.ports.clock.monotonicMs();
    this.#readSome();
    return () => {
      this.#cancelRetry();
      this.#reading.unsubscribe();
    };
  }

  /** Null once lists can be read, and from then on. */
  obstacle(): TriptychError | null {
    if (this.#waiting.size === 0) return null;
    const percent = Math.floor((100 * (PARTS - this.#waiting.size)) / PARTS);
    return new TriptychError(
      'STORE_NOT_SYNCED',
      `${percent}% of all lists can be read so far: store nodes still compare their rows`,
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
        // Behind the others, which may be readable.
        if (!readable[at]) this.#waiting.add(row);
      }
      if (readable.includes(true)) this.#lastSuccessMs = clock.monotonicMs();
      else if (this.#waiting.size < PARTS && clock.monotonicMs() - this.#lastSuccessMs > PATIENCE_MS) this.#waiting.clear();
      this.#cancelRetry = clock.after(readable.includes(false) ? RETRY_MS : 0, () => this.#readSome());
    });
  }

  #canRead(row: RowKey): Observable<boolean> {
    const { clock, store } = this.ports;
    const principal = { kind: 'service', name: 'first-reads' } as const;
    const context: CallContext = {
      deadlineMs: clock.monotonicMs() + READ_TIMEOUT_MS,
      traceId: 'first-reads',
      priority: 'background',
      principal,
    };
    return store.list({ ...row, limit: 1, level: 'QUORUM' }, context).pipe(
      map(() => true),
      catchError(() => of(false)),
    );
  }
}

function rowInEachPart(table: string): Iterable<RowKey> {
  const rows = new Map<bigint, RowKey>();
  for (let number = 0; rows.size < PARTS; number++) {
    const row = `first-read-${number}`;
    const part = tokenOf(table, row) >> BigInt(64 - PARTS_BITS);
    if (!rows.has(part)) rows.set(part, { table, row });
  }
  return rows.values();
}
