/**
 * Connects the evaluation of a write's conditions (preconditions.ts) with the handlers of a list's item. The internal GET reports
 * the entry from which it made its tag, and the write then expects that entry, which the store checks as part of the write.
 */
import { catchError, concatMap, from, type Observable } from 'rxjs';
import type { TriptychError } from '@app/contracts';
import type { ItemWrite } from '@app/services';

type Expectation = Pick<ItemWrite, 'expected'>;

export interface ItemCondition extends Expectation {
  /**
   * Evaluates the headers again. Set if they may accept other entries than the expected one.
   * @throws PRECONDITION_FAILED
   */
  readonly evaluateAgain?: (() => Promise<ItemCondition>) | undefined;
}

/** The receiver of the entry that an internal GET finds, by Node's own request. */
export const ENTRY_READERS = new WeakMap<object, (entry: object | null) => void>();

/** The condition of a write, by Node's own request. */
export const ITEM_CONDITIONS = new WeakMap<object, ItemCondition>();

/** Repeats the write while the item changes under it and the headers still hold. The store ends that at the deadline. */
export const writeIf = <T>(
  { expected, evaluateAgain }: ItemCondition,
  write: (expectation: Expectation) => Observable<T>,
): Observable<T> =>
  write({ expected }).pipe(
    catchError((error: unknown) => {
      if (evaluateAgain === undefined || (error as TriptychError).code !== 'PRECONDITION_FAILED') throw error;
      return from(evaluateAgain()).pipe(concatMap((next) => writeIf(next, write)));
    }),
  );
