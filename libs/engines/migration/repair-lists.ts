/** Repairs the lists in which a check has found differences. */
import { pause } from '@app/circuit';
import type { RowKey } from '@app/contracts';
import type { Clock } from '@app/time';
import { catchError, concatMap, filter, from, map, mergeMap, type Observable, of, toArray } from 'rxjs';
import { type ListCopyPorts, repairList } from './repair-list.js';

export interface RepairPorts extends ListCopyPorts {
  readonly clock: Clock;
  /** The number of lists to repair concurrently. */
  readonly concurrency: number;
}

const ROUNDS_MAX = 5;
/** The pause between two rounds, which gives a busy store time to recover. */
const PAUSE_MS = 2_000;

/** Emits the number of lists that still differ, because users keep changing them or a store keeps failing. */
export function repairLists(ports: RepairPorts, keys: readonly RowKey[], roundsLeft = ROUNDS_MAX): Observable<number> {
  const leftOver = (key: RowKey): Observable<RowKey> =>
    repairList(ports, key).pipe(
      map(({ isEqual }) => isEqual),
      catchError(() => of(false)),
      filter((isEqual) => !isEqual),
      map(() => key),
    );
  return from(keys).pipe(
    mergeMap(leftOver, ports.concurrency),
    toArray(),
    concatMap((left) =>
      left.length === 0 || roundsLeft === 1
        ? of(left.length)
        : pause(ports.clock, PAUSE_MS).pipe(concatMap(() => repairLists(ports, left, roundsLeft - 1))),
    ),
  );
}
