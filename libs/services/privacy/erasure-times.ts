/**
 * Tells an import when each of its lists was last erased, without a read for every list. Few owners are erased, so the lists of one
 * row of records share a read of its item names, and only a list that is named there is looked up.
 *
 * An erasure that is recorded after such a read stays open for longer than the read is used, so the open erasures reveal it. Only
 * an erasure of the last second can be missed (recent-erasures.ts).
 */
import { ERASURE_RECORDS_SHARED_FOR_MS } from '@app/contracts';
import { LIST_PAGE_ITEMS, type ListStore } from '@app/list-store';
import type { Clock } from '@app/time';
import { concatMap, defer, forkJoin, map, type Observable, of, shareReplay, tap } from 'rxjs';
import { erasedAt, openErasures } from './erasure-records.js';
import { mayHaveOverflowed, recordNameOf, recordRowOf } from './erasure-rows.js';
import type { NextContext } from './read-row.js';
import { RecentErasures } from './recent-erasures.js';
import { coveringSubjects } from './subjects.js';

interface SharedRead {
  readonly beganMs: number;
  /** Emits null if the row has more than one page, or may have overflowed. */
  readonly names$: Observable<ReadonlySet<string> | null>;
}

export class ErasureTimes {
  /** The latest read of each row of records. */
  readonly #reads = new Map<string, SharedRead>();
  readonly #open: RecentErasures;

  constructor(
    private readonly store: Pick<ListStore, 'list' | 'get'>,
    private readonly clock: Pick<Clock, 'monotonicMs'>,
    private readonly context: NextContext,
  ) {
    this.#open = new RecentErasures(store, clock);
  }

  /** Emits the time of the latest erasure that covers the subject, or null if there is none. Fails with the errors of the store. */
  of(subject: string): Observable<number | null> {
    const { store, context } = this;
    return defer(() => forkJoin([this.#open.has(subject, context()), this.#mayHaveRecord(subject)])).pipe(
      concatMap(([isOpen, mayHaveRecord]) => {
        if (!isOpen) return mayHaveRecord ? erasedAt(store, subject, context) : of(null);
        // An interrupted erasure has no record until it is closed, so the record is read last.
        return openErasures(store, context, subject).pipe(
          concatMap((open) =>
            erasedAt(store, subject, context).pipe(
              map((recordedMs) => Math.max(recordedMs ?? 0, ...open.map(({ erasedAtMs }) => erasedAtMs)) || null),
            ),
          ),
        );
      }),
    );
  }

  #mayHaveRecord(subject: string): Observable<boolean> {
    const key = recordRowOf(subject);
    const nowMs = this.clock.monotonicMs();
    let read = this.#reads.get(key.row);
    if (read === undefined || nowMs - read.beganMs >= ERASURE_RECORDS_SHARED_FOR_MS) {
      const names$ = this.store.list({ ...key, level: 'QUORUM', limit: LIST_PAGE_ITEMS }, this.context()).pipe(
        map(({ items, more }) => (more || mayHaveOverflowed(items.length) ? null : new Set(items.map(({ item }) => item)))),
        tap({ error: () => this.#reads.delete(key.row) }),
        shareReplay(1),
      );
      this.#reads.set(key.row, (read = { beganMs: nowMs, names$ }));
    }
    return read.names$.pipe(
      map((names) => names === null || (names.size > 0 && coveringSubjects(subject).some((one) => names.has(recordNameOf(one))))),
    );
  }
}
