/** Runs a query at the requested consistency level, and at the fallback level if the first attempt fails. */
import { type ConsistencyLevel, TriptychError } from '@app/contracts';
import type { ListStoreRequest } from '@app/list-store';
import type { Clock } from '@app/time';
import { catchError, defer, map, type Observable } from 'rxjs';
import type { CqlLevel } from './partitions.js';
import { cqlLevelOf } from './levels.js';
import { within } from './within.js';

/** A result, with the level at which it was obtained. */
export interface AtLevel<T> {
  readonly value: T;
  readonly level: ConsistencyLevel;
  readonly fallback: boolean;
}

export interface Levels {
  readonly level: ConsistencyLevel;
  readonly fallback: ConsistencyLevel | undefined;
  readonly isFallback: boolean;
}

/** @throws TriptychError LEVEL_NOT_ALLOWED */
export function levelsOf({ level = 'QUORUM', fallback }: Pick<ListStoreRequest, 'level' | 'fallback'>): Levels {
  cqlLevelOf(level);
  if (fallback !== undefined) cqlLevelOf(fallback);
  return { level, fallback, isFallback: false };
}

/** Returns the levels for a write that follows a read. If the read had to fall back, the write starts at the fallback level. */
export const afterReading = ({ level, fallback }: Omit<AtLevel<unknown>, 'value'>, levels: Levels): Levels =>
  fallback ? { level, fallback: undefined, isFallback: true } : levels;

export const readTimeout = (): TriptychError => new TriptychError('STORE_READ_TIMEOUT', 'Cassandra did not respond in time');

/**
 * Both attempts share the deadline. If the outcome of the first attempt is unknown and the second attempt is rejected, the
 * overall outcome is still reported as unknown.
 */
export function atLevels<T>(
  clock: Clock,
  { level, fallback, isFallback }: Levels,
  deadlineMs: number,
  ask: (consistency: CqlLevel, timeoutMs: number) => Observable<T>,
  late: () => TriptychError = readTimeout,
): Observable<AtLevel<T>> {
  const leftMs = deadlineMs - clock.monotonicMs();
  const first = fallback === undefined ? leftMs : leftMs / 2;
  const asked$ = defer(() => ask(cqlLevelOf(level), first)).pipe(
    within(clock, first, late),
    map((value) => ({ value, level, fallback: isFallback })),
  );
  if (fallback === undefined) return asked$;
  return asked$.pipe(
    catchError((error: unknown) => {
      if (!(error instanceof TriptychError) || error.about === 'request') throw error;
      const rest = deadlineMs - clock.monotonicMs();
      return ask(cqlLevelOf(fallback), rest).pipe(
        within(clock, rest, late),
        map((value) => ({ value, level: fallback, fallback: true })),
        catchError((refusal: unknown) => {
          if (error.applied === 'no' || !(refusal instanceof TriptychError) || refusal.applied === 'unknown') throw refusal;
          throw new TriptychError('STORE_WRITE_UNCERTAIN', refusal.message, refusal.details, { cause: refusal });
        }),
      );
    }),
  );
}
