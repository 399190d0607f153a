/** Mends the lists that a check has found. */
import { pause } from '@app/circuit';
import type { RowKey } from '@app/contracts';
import type { Clock } from '@app/time';
import { catchError, concatMap, filter, from, map, mergeMap, type Observable, of, toArray } from 'rxjs';
import { type ListCopyPorts, repairList } from './repair-list.js';

export interface RepairPorts extends ListCopyPorts {
  readonly clock: Clock;
  /** Lists at the same time. */
  readonly atOnce: number;
}

const ROUNDS_MAX = 5;
/** Between two rounds: a store may have been busy. */
const PAUSE_MS = 2_000;

/** The number of lists that are still different, because their users change them all the time or a store keeps failing. */
export function repairLists(ports: RepairPorts, keys: readonly RowKey[], roundsLeft = ROUNDS_MAX): Observable<number> {
  const leftOver = (key: RowKey): Observable<RowKey> =>
    repairList(ports, key).pipe(
      map(({ isEqual }) => isEqual),
      catchError(() => of(false)),
      filter((isEqual) => !isEqual),
      map(() => key),
    );
  return from(keys).pipe(
    mergeMap(leftOver, ports.atOnce),
    toArray(),
    concatMap((left) =>
      left.length === 0 || roundsLeft === 1
        ? of(left.length)
        : pause(ports.clock, PAUSE_MS).pipe(concatMap(() => repairLists(ports, left, roundsLeft - 1))),
    ),
  );
}
