/**
 * The time by which items are dated and expire (F39). Each zone has one vote, because the hosts of a zone tend to share a time server.
 * The time is the median of the votes, so one wrong zone cannot move it, and neither can the clock of this process. Between
 * measurements, it advances with the monotonic clock.
 */
import { catchError, defer, EMPTY, map, merge, type Observable, of, race, ReplaySubject, takeUntil } from 'rxjs';
import { pause } from '@app/circuit';
import { AGREED_TIME_VALID_MS, CLOCKS_AGREE_WITHIN_MS, serviceContext, TriptychError } from '@app/contracts';
import type { ClockProbe, Retention } from '@app/list-store';
import type { Clock } from '@app/time';

/** Whole ms since 1970. The two times differ only while the zones that respond cannot outvote a wrong one. */
export interface Now {
  /** The time by which items are hidden and deleted. */
  readonly earliestMs: number;
  /** The time by which writes are dated. */
  readonly latestMs: number;
  /** False if fewer than two of several zones have responded. Nothing may then be deleted. */
  readonly isConfirmed: boolean;
}

/** The range of a clock's offset from this process's monotonic clock. */
interface Offset {
  readonly leastMs: number;
  readonly mostMs: number;
}

const MEASURE_IN_DOUBT_EVERY_MS = 1_000;
const TIMEOUT_MS = 1_000;
const HOSTS_PER_ZONE = 3;
const HOSTS_OF_ONLY_ZONE = 5;

export class AgreedTime {
  /** The offsets of `Now`. Null until a clock has responded. */
  #offset: Offset | null = null;
  #isConfirmed = false;
  /** The offset on which zones last agreed. It decides between two zones that disagree. */
  #agreedMs: number | null = null;
  /** Whether the monotonic clock may have stood still since then, as it does while the machine is suspended. */
  #mayLag = false;
  #ownOffsetMs = 0;
  #dueAtMs = -Infinity;
  #measuring$: Observable<unknown> | null = null;
  /** Emits once the time is known. */
  #ready$: Observable<unknown> = of(null);

  constructor(
    private readonly retention: Pick<Retention, 'clocks'>,
    private readonly clock: Clock,
  ) {}

  /** Emits the time by which items are hidden. Fails like `read`. */
  now(): Observable<number> {
    return this.read().pipe(map(({ earliestMs }) => earliestMs));
  }

  /** Fails with STORE_QUORUM_UNAVAILABLE or STORE_TABLE_UNKNOWN until a store node has told the time. */
  read(): Observable<Now> {
    return defer(() => {
      const { clock } = this;
      const ownOffsetMs = clock.wallMs() - clock.monotonicMs();
      const hasJumped = Math.abs(ownOffsetMs - this.#ownOffsetMs) > CLOCKS_AGREE_WITHIN_MS;
      const isGuess = !this.#isConfirmed && (this.#agreedMs === null || this.#mayLag);
      if (hasJumped || (this.#measuring$ === null && (isGuess || clock.monotonicMs() >= this.#dueAtMs))) {
        [this.#ownOffsetMs, this.#mayLag] = [ownOffsetMs, this.#mayLag || hasJumped];
        const mustWait = hasJumped || this.#offset === null;
        const measured$ = this.#measure();
        if (mustWait) this.#ready$ = measured$;
      }
      // A second zone may be back, and a write that it acknowledges must not be dated by a guess.
      const isWorthWaiting = isGuess && this.#offset !== null && this.#measuring$ !== null;
      return (isWorthWaiting ? race(this.#measuring$!, pause(clock, CLOCKS_AGREE_WITHIN_MS)) : this.#ready$).pipe(
        map(() => ({
          earliestMs: Math.round(clock.monotonicMs() + this.#offset!.leastMs),
          latestMs: Math.round(clock.monotonicMs() + this.#offset!.mostMs),
          isConfirmed: this.#isConfirmed,
        })),
      );
    });
  }

  /** Starts at once and outlives its caller, because each further response refines the time. */
  #measure(): Observable<unknown> {
    const { clock } = this;
    const sentMs = clock.monotonicMs();
    const voters = votersIn(this.retention.clocks(serviceContext('clocks', sentMs + TIMEOUT_MS, 'read')));
    const done$ = (this.#measuring$ = new ReplaySubject<null>());
    const replies = voters.map((): Offset[] => []);
    const errors: unknown[] = [];
    const votes = (): Offset[] => replies.flatMap((offsets) => (offsets.length === 0 ? [] : middleOf(offsets)[0]));
    // The first host of a zone to respond may be the one whose clock is wrong.
    const isSettled = (offsets: readonly Offset[], voter: number): boolean =>
      offsets.length > voters[voter]!.filter(({ isUp }) => isUp).length / 2 && allAgree(offsets);
    const finish = (): void => {
      done$.next(null);
      done$.complete();
    };
    const ask = (probe: ClockProbe, voter: number): Observable<unknown> =>
      probe.wallMs$.pipe(
        map((wallMs) => replies[voter]!.push({ leastMs: wallMs - clock.monotonicMs(), mostMs: wallMs - sentMs })),
        catchError((error: unknown) => (errors.push(error), EMPTY)),
      );
    const measuring = merge(...voters.flatMap((hosts, voter) => hosts.map((host) => ask(host, voter))))
      .pipe(takeUntil(pause(clock, TIMEOUT_MS)))
      .subscribe({
        next: () => {
          const cast = replies.filter(isSettled).map((offsets) => middleOf(offsets)[0]);
          if (cast.length <= voters.length / 2 || !allAgree(cast)) return;
          this.#count(cast, voters.length);
          finish();
        },
        complete: () => {
          const isAgreed = this.#count(votes(), voters.length);
          this.#dueAtMs = sentMs + (isAgreed ? AGREED_TIME_VALID_MS : MEASURE_IN_DOUBT_EVERY_MS);
          if (this.#measuring$ === done$) this.#measuring$ = null;
          const unsupported = errors.find((error) => (error as TriptychError).code === 'STORE_TABLE_UNKNOWN');
          if (unsupported !== undefined && !this.#isConfirmed && this.#agreedMs === null) this.#offset = null;
          if (this.#offset !== null) return finish();
          done$.error(unsupported ?? timeUnknown());
        },
      });
    // A store in memory costs nothing to ask, and a test may advance its clock at any time.
    if (measuring.closed && errors.length === 0) this.#dueAtMs = -Infinity;
    return done$;
  }

  /** Adopts the time that the votes give, and returns whether it is beyond doubt. */
  #count(votes: readonly Offset[], voterCount: number): boolean {
    const [agreedMs, ownMs] = [this.#agreedMs, this.#agreedMs ?? this.#ownOffsetMs];
    this.#isConfirmed = votes.length >= Math.min(2, Math.max(1, voterCount));
    if (votes.length === 0) return false;
    const [earlier, later] = middleOf(votes);
    if (!this.#isConfirmed) {
      this.#offset =
        agreedMs !== null && !this.#mayLag ? exactly(agreedMs) : spanOf(exactly(ownMs), exactly(nearest(ownMs, later)));
      return false;
    }
    const winner = agree(earlier, later)
      ? spanOf(earlier, later)
      : [earlier, later].find((vote) => agreedMs !== null && agree(vote, exactly(agreedMs)));
    if (winner === undefined) {
      this.#offset = { leastMs: nearest(ownMs, earlier), mostMs: nearest(ownMs, later) };
      return false;
    }
    [this.#agreedMs, this.#mayLag] = [nearest(ownMs, winner), false];
    this.#offset = exactly(this.#agreedMs);
    return true;
  }
}

/** Returns the hosts to ask, grouped by the vote that they cast together. In a cluster with one zone, each host has its own vote. */
function votersIn(hosts: readonly ClockProbe[]): ClockProbe[][] {
  const upFirst = hosts.toSorted((a, b) => Number(b.isUp) - Number(a.isUp));
  const zones = [...Map.groupBy(upFirst, ({ zone }) => zone).values()];
  if (zones.length === 1) return upFirst.slice(0, HOSTS_OF_ONLY_ZONE).map((host) => [host]);
  return zones.map((zone) => zone.slice(0, HOSTS_PER_ZONE));
}

/** Returns the two middle clocks, which are the same one if their number is odd. */
function middleOf(offsets: readonly Offset[]): [Offset, Offset] {
  const sorted = offsets.toSorted((a, b) => a.leastMs + a.mostMs - b.leastMs - b.mostMs);
  return [sorted[Math.floor((sorted.length - 1) / 2)]!, sorted[Math.floor(sorted.length / 2)]!];
}

const exactly = (offsetMs: number): Offset => ({ leastMs: offsetMs, mostMs: offsetMs });
const spanOf = (a: Offset, b: Offset): Offset => ({
  leastMs: Math.min(a.leastMs, b.leastMs),
  mostMs: Math.max(a.mostMs, b.mostMs),
});
const nearest = (offsetMs: number, { leastMs, mostMs }: Offset): number => Math.min(Math.max(offsetMs, leastMs), mostMs);
const agree = (a: Offset, b: Offset): boolean => Math.max(a.leastMs - b.mostMs, b.leastMs - a.mostMs) <= CLOCKS_AGREE_WITHIN_MS;
const allAgree = (offsets: readonly Offset[]): boolean => offsets.every((a) => offsets.every((b) => agree(a, b)));

const timeUnknown = (): TriptychError =>
  new TriptychError('STORE_QUORUM_UNAVAILABLE', 'a list with limits needs the time, but no store node responds', {
    needed: 1,
    alive: 0,
  });
