/**
 * The time by which items are dated and expire (F39). It is the median of the store's clocks, so one wrong clock cannot move it, not
 * even the clock of this process. Between measurements, and while they are inconclusive, it advances with the monotonic clock.
 */
import { catchError, defer, EMPTY, map, merge, type Observable, of, ReplaySubject, takeUntil } from 'rxjs';
import { pause } from '@app/circuit';
import { serviceContext, TriptychError } from '@app/contracts';
import type { Retention } from '@app/list-store';
import type { Clock } from '@app/time';

/** The range of a clock's offset from this process's monotonic clock. Its width is the round trip. */
interface Offset {
  readonly leastMs: number;
  readonly mostMs: number;
}

const MEASURE_EVERY_MS = 30_000;
const TIMEOUT_MS = 1_000;
/** Two clocks that are this close need not wait for a third. */
const CLOSE_MS = 250;
/** If no third clock responds, two may differ by this much. */
const APART_MAX_MS = 60_000;

export class AgreedTime {
  #offsetMs: number | null = null;
  #measuredAtMs = -Infinity;
  #ownOffsetMs = 0;
  /** Emits once the latest measurement has given a time. */
  #ready$: Observable<unknown> = of(null);

  constructor(
    private readonly retention: Pick<Retention, 'clocks'>,
    private readonly clock: Clock,
  ) {}

  /** Emits whole ms since 1970. Fails with STORE_QUORUM_UNAVAILABLE or STORE_TABLE_UNKNOWN until the clocks have agreed once. */
  now(): Observable<number> {
    return defer(() => {
      const monotonicMs = this.clock.monotonicMs();
      const ownOffsetMs = this.clock.wallMs() - monotonicMs;
      // The monotonic clock stands still while the machine is suspended.
      const hasJumped = Math.abs(ownOffsetMs - this.#ownOffsetMs) > CLOSE_MS;
      if (hasJumped || monotonicMs - this.#measuredAtMs >= MEASURE_EVERY_MS) {
        [this.#measuredAtMs, this.#ownOffsetMs] = [monotonicMs, ownOffsetMs];
        const mustWait = hasJumped || this.#offsetMs === null;
        const measured$ = this.#measure();
        if (mustWait) this.#ready$ = measured$;
      }
      return this.#ready$.pipe(map(() => Math.round(this.clock.monotonicMs() + this.#offsetMs!)));
    });
  }

  /** Starts at once and outlives its caller, because each further response refines the time. */
  #measure(): Observable<unknown> {
    const { clock } = this;
    const sentMs = clock.monotonicMs();
    const probes = this.retention.clocks(serviceContext('clocks', sentMs + TIMEOUT_MS, 'read'));
    const done$ = new ReplaySubject<null>();
    const offsets: Offset[] = [];
    const errors: unknown[] = [];
    const finish = (): void => {
      done$.next(null);
      done$.complete();
    };
    const adopt = (apartMaxMs: number): void => {
      if (offsets.length === 0 || (offsets.length === 1 && probes.length > 1)) return;
      const { leastMs, mostMs } = medianOf(offsets);
      if (offsets.length === 2 && mostMs - leastMs > apartMaxMs) return;
      this.#offsetMs = Math.min(Math.max(this.#offsetMs ?? this.#ownOffsetMs, leastMs), mostMs);
      finish();
    };
    const skip = (error: unknown): Observable<never> => {
      errors.push(error);
      return EMPTY;
    };
    const measuring = merge(...probes.map((probe$) => probe$.pipe(catchError(skip))))
      .pipe(takeUntil(pause(clock, TIMEOUT_MS)))
      .subscribe({
        next: (wallMs) => {
          offsets.push({ leastMs: wallMs - clock.monotonicMs(), mostMs: wallMs - sentMs });
          adopt(CLOSE_MS);
        },
        complete: () => {
          adopt(APART_MAX_MS);
          if (this.#offsetMs !== null) return finish();
          this.#measuredAtMs = -Infinity;
          done$.error(
            errors.find((error) => (error as TriptychError).code === 'STORE_TABLE_UNKNOWN') ?? timeUnknown(offsets.length),
          );
        },
      });
    // A store in memory costs nothing to ask, and a test may advance its clock at any time.
    if (measuring.closed && errors.length === 0) this.#measuredAtMs = -Infinity;
    return done$;
  }
}

/** With an even number of clocks, the range spans the middle two. */
function medianOf(offsets: readonly Offset[]): Offset {
  const middle = Math.floor((offsets.length - 1) / 2);
  return {
    leastMs: offsets.map(({ leastMs }) => leastMs).sort((a, b) => a - b)[middle]!,
    mostMs: offsets.map(({ mostMs }) => mostMs).sort((a, b) => b - a)[middle]!,
  };
}

const timeUnknown = (alive: number): TriptychError =>
  new TriptychError('STORE_QUORUM_UNAVAILABLE', 'a list with limits needs two store nodes whose clocks agree', {
    needed: Math.max(2, alive + 1),
    alive,
  });
