/** A catalog in memory that is kept up to date with a source, such as the store or a hosted films service. */
import { AsyncSubject, audit, defer, EMPTY, filter, finalize, merge, type Observable, of, Subject, throttle } from 'rxjs';
import { detached } from '@app/caller-context';
import { pause, readOnHints, withDeadline } from '@app/circuit';
import type { CallContext } from '@app/contracts';
import type { Clock } from '@app/time';
import type { FilmCollection } from './film-collection.js';

/** The pause between refreshes while the source gives no hints or keeps changing. */
const POLL_MS = 1_000;
/** Unless the catalog is being followed, callers start a refresh once the last one is this old. */
const REFRESH_DUE_MS = 2_000;

export abstract class FollowedCatalog {
  #latest: FilmCollection | null = null;
  #startedAtMs = -Infinity;
  #isRunning = false;
  #followers = 0;
  readonly #refreshed$ = new Subject<void>();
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

  /**
   * Runs `check` at once, and whenever the source may have changed. Emits its values, and never completes or fails.
   * @param check must refresh the catalog
   */
  follow<T>(check: () => Observable<T>): Observable<T> {
    return defer(() => {
      const { clock } = this;
      const pause$ = pause(clock, POLL_MS);
      const hints$ = this.hints().pipe(throttle(() => pause$, { leading: true, trailing: true }));
      const wake$ = merge(this.#refreshed$, this.doubts()).pipe(
        filter(() => !this.isSettled),
        audit(() => pause$),
      );
      this.#followers++;
      return readOnHints({ hints$, wake$, clock, pollMs: POLL_MS }, check).pipe(finalize(() => this.#followers--));
    });
  }

  /** Starts a refresh in the background, unless one is running or has run recently. */
  refreshIfDue(dueMs = this.#followers > 0 ? Infinity : REFRESH_DUE_MS): void {
    if (!this.#isRunning && this.clock.monotonicMs() - this.#startedAtMs >= dueMs) this.refresh().subscribe({ error: () => {} });
  }

  /**
   * Emits the catalog immediately if it has been read. Otherwise, waits for it. Errors: DEADLINE_EXCEEDED, and those of the source.
   */
  current({ deadlineMs }: CallContext): Observable<FilmCollection> {
    return defer(() => {
      if (this.#latest === null) return this.refresh().pipe(withDeadline(this.clock, deadlineMs));
      // An empty catalog is probably about to be loaded.
      this.refreshIfDue(this.#latest.size === 0 ? 0 : undefined);
      return of(this.#latest);
    });
  }

  /** Reads what has changed, and emits the catalog once. Calls never overlap. */
  protected abstract readChanges(): Observable<FilmCollection>;

  /** Returns the source's hints, as `ListStore.hints` does. */
  protected hints(): Observable<boolean> {
    return EMPTY;
  }

  /** Emits when something other than a refresh may have ended `isSettled`. */
  protected doubts(): Observable<unknown> {
    return EMPTY;
  }

  /** False while a refresh is due even without a hint. */
  protected get isSettled(): boolean {
    return true;
  }

  #startNext(): void {
    const result$ = this.#next$;
    if (result$ === null || this.#isRunning) return;
    this.#next$ = null;
    this.#isRunning = true;
    this.#startedAtMs = this.clock.monotonicMs();
    const end = (report: () => void): void => {
      this.#isRunning = false;
      this.#refreshed$.next();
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
