/** A catalog in memory that is kept up to date with a source, such as the store or a hosted films service. */
import { AsyncSubject, defer, type Observable, of } from 'rxjs';
import { detached } from '@app/caller-context';
import { withDeadline } from '@app/circuit';
import type { CallContext } from '@app/contracts';
import type { Clock } from '@app/time';
import type { FilmCollection } from './film-collection.js';

/** A gateway refreshes its catalog every second. Elsewhere, callers start a refresh once the last one is this old. */
const REFRESH_DUE_MS = 2_000;

export abstract class FollowedCatalog {
  #latest: FilmCollection | null = null;
  #startedAtMs = -Infinity;
  #isRunning = false;
  /** The result of the refresh that starts when the running one ends. */
  #next$: AsyncSubject<FilmCollection> | null = null;

  constructor(readonly clock: Clock) {}

  /** Null until the catalog has been read completely. */
  get latest(): FilmCollection | null {
    return this.#latest;
  }

  /**
   * Emits the catalog with at least the changes that were complete at the time of subscription. Concurrent callers share a
   * refresh. Unsubscribing does not stop it, because a large catalog takes longer to read than a request can wait.
   */
  refresh(): Observable<FilmCollection> {
    return defer(() => {
      const result$ = (this.#next$ ??= new AsyncSubject());
      this.#startNext();
      return result$;
    }).pipe(detached);
  }

  /** Starts a refresh in the background, unless one is running or has run recently. */
  refreshIfDue(dueMs = REFRESH_DUE_MS): void {
    if (!this.#isRunning && this.clock.monotonicMs() - this.#startedAtMs >= dueMs) this.refresh().subscribe({ error: () => {} });
  }

  /**
   * Emits the catalog immediately if it has been read. Otherwise, waits for it. Errors: DEADLINE_EXCEEDED, and those of the source.
   */
  current({ deadlineMs }: CallContext): Observable<FilmCollection> {
    return defer(() => {
      if (this.#latest === null) return this.refresh().pipe(withDeadline(this.clock, deadlineMs));
      // An empty catalog is probably about to be loaded.
      this.refreshIfDue(this.#latest.size === 0 ? 0 : REFRESH_DUE_MS);
      return of(this.#latest);
    });
  }

  /** Reads what has changed, and emits the catalog once. Calls never overlap. */
  protected abstract readChanges(): Observable<FilmCollection>;

  #startNext(): void {
    const result$ = this.#next$;
    if (result$ === null || this.#isRunning) return;
    this.#next$ = null;
    this.#isRunning = true;
    this.#startedAtMs = this.clock.monotonicMs();
    const end = (report: () => void): void => {
      this.#isRunning = false;
      report();
      this.#startNext();
    };
    defer(() => this.readChanges()).subscribe({
      next: (films) => result$.next((this.#latest = films)),
      error: (error: unknown) => end(() => result$.error(error)),
      complete: () => end(() => result$.complete()),
    });
  }
}
