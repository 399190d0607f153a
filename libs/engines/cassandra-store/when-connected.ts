import type { TriptychError } from '@app/contracts';
import { defer, throwError } from 'rxjs';
import type { Cells } from './cells.js';

/** Delegates to `cells()`, and fails with `failure()` while that returns null. */
export function whenConnected(cells: () => Cells | null, failure: () => TriptychError): Cells {
  const orFail = <K extends keyof Cells>(name: K): Cells[K] =>
    ((...call: unknown[]) =>
      defer(() => {
        const connected = cells();
        return connected === null
          ? throwError(failure)
          : (connected[name] as (...given: unknown[]) => ReturnType<Cells[K]>)(...call);
      })) as Cells[K];
  return {
    readItems: orFail('readItems'),
    readRow: orFail('readRow'),
    readPlaces: orFail('readPlaces'),
    readTable: orFail('readTable'),
    write: orFail('write'),
    count: orFail('count'),
  };
}
