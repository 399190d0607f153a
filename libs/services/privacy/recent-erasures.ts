/**
 * Lets an import of many users share its reads of the open erasures, which occupy only a few rows. A write may then miss an
 * erasure that was opened just before it. If an older release opened that erasure, its sweep removes the write, as if the write had
 * come first. A gateway must not share reads, because its client may have waited for the erasure before it sent the write.
 */
import { type CallContext, OPEN_ERASURES_SHARED_FOR_MS } from '@app/contracts';
import { readList } from '@app/list-store';
import type { Clock } from '@app/time';
import { defer, forkJoin, map, type Observable, shareReplay, tap } from 'rxjs';
import { openErasureIn, openRowOf } from './erasure-rows.js';
import type { RowReader } from './read-row.js';
import { coveringSubjects } from './subjects.js';

interface SharedRead {
  readonly beganMs: number;
  readonly users$: Observable<ReadonlySet<string>>;
}

export class RecentErasures {
  /** The latest read of each row. */
  readonly #reads = new Map<string, SharedRead>();

  constructor(
    private readonly store: RowReader,
    private readonly clock: Pick<Clock, 'monotonicMs'>,
  ) {}

  /** Emits whether a recent read found an open erasure that covers the subject. Fails like `ListStore.list`. */
  has(subject: string, context: CallContext): Observable<boolean> {
    return forkJoin(coveringSubjects(subject).map((one) => this.#has(one, context))).pipe(map((found) => found.includes(true)));
  }

  #has(user: string, context: CallContext): Observable<boolean> {
    return defer(() => {
      const key = openRowOf(user);
      const nowMs = this.clock.monotonicMs();
      let read = this.#reads.get(key.row);
      if (read === undefined || nowMs - read.beganMs >= OPEN_ERASURES_SHARED_FOR_MS) {
        const users$ = readList(this.store, key, () => context).pipe(
          map((items) => new Set(items.map((item) => openErasureIn(item).user))),
          tap({ error: () => this.#reads.delete(key.row) }),
          shareReplay(1),
        );
        this.#reads.set(key.row, (read = { beganMs: nowMs, users$ }));
      }
      return read.users$;
    }).pipe(map((users) => users.has(user)));
  }
}
