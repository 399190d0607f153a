/** Lists the handler's own owners for the passes, which skip every other owner whose row is empty (F49). */
import { defer, filter, finalize, map, mergeAll, type Observable, race, reduce, retry, shareReplay } from 'rxjs';
import { pause } from '@app/circuit';
import { ID_PATTERN } from '@app/contracts';
import type { Clock } from '@app/time';

export interface KnownOwnersPorts {
  readonly knownOwners: () => Observable<readonly string[]>;
  readonly clock: Clock;
  readonly onFailure: (error: unknown) => void;
}

const RETRY_MS = 2_000;
/** A listing that hangs would otherwise stop every later resync. */
const TIMEOUT_MS = 3_600_000;
/** A listing that no pass has used for this long is dropped, to free its memory. */
const KEPT_MS = 60_000;
const WAITING_MAX = 100_000;

export class KnownOwners {
  #listing: { readonly beganAtMs: number; readonly owners$: Observable<ReadonlySet<string>> } | null = null;
  #usedAtMs = 0;
  /** The number of owners that wait for a listing. */
  #waiting = 0;

  constructor(private readonly ports: KnownOwnersPorts) {}

  get wantsScans(): boolean {
    return this.#waiting < WAITING_MAX;
  }

  /** Emits a listing that began at the monotonic time `sinceMs` or later. Retries until it succeeds, or nobody waits for it. */
  all(sinceMs: number): Observable<ReadonlySet<string>> {
    const { knownOwners, clock, onFailure } = this.ports;
    this.#usedAtMs = clock.monotonicMs();
    if (this.#listing !== null && this.#listing.beganAtMs >= sinceMs) return this.#listing.owners$;
    const list = (): Observable<Set<string>> =>
      knownOwners().pipe(
        mergeAll(),
        map(String),
        filter((owner) => ID_PATTERN.test(owner)),
        reduce((owners, owner) => owners.add(owner), new Set<string>()),
      );
    const timeout$ = pause(clock, TIMEOUT_MS).pipe(
      map(() => {
        throw new Error(`knownOwners has not completed within ${TIMEOUT_MS / 1_000} s`);
      }),
    );
    const owners$ = race(defer(list), timeout$).pipe(
      retry({
        delay: (error) => {
          onFailure(error);
          return pause(clock, RETRY_MS);
        },
      }),
      shareReplay({ bufferSize: 1, refCount: true }),
    );
    this.#listing = { beganAtMs: this.#usedAtMs, owners$ };
    return owners$;
  }

  /** Emits those of the owners that `all` lists. */
  among(owners: readonly string[], sinceMs: number): Observable<string[]> {
    return defer(() => {
      this.#waiting += owners.length;
      return this.all(sinceMs).pipe(
        map((known) => owners.filter((owner) => known.has(owner))),
        finalize(() => (this.#waiting -= owners.length)),
      );
    });
  }

  dropIfUnused(): void {
    if (this.#waiting === 0 && this.ports.clock.monotonicMs() - this.#usedAtMs >= KEPT_MS) this.#listing = null;
  }
}
