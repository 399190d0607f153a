import type { CallContext } from '@app/contracts';
import { type Observable, of } from 'rxjs';
import { foreignOwnersCursor, type IndexedItem, isRowOfList, type OwnerIndex } from '../owner-index.js';
import type { MemoryRows } from './memory-rows.js';

const CURSOR_PREFIX = 'm.';

/**
 * Searches the rows themselves, so it is always complete, and needs no declaration.
 * @param answer applies the store's latency and queued failures to a call
 */
export function memoryOwnerIndex(rows: MemoryRows, answer: <T>(context: CallContext, act: () => T) => Observable<T>): OwnerIndex {
  const holders = (query: IndexedItem): string[] => rows.holders(query).filter((row) => isRowOfList(query, row));
  return {
    declare: () => of(undefined),
    candidates: ({ limit, after = CURSOR_PREFIX, ...query }, context) =>
      answer(context, () => {
        if (!after.startsWith(CURSOR_PREFIX)) throw foreignOwnersCursor();
        const left = holders(query).filter((row) => CURSOR_PREFIX + row > after);
        const page = left.sort().slice(0, limit);
        return { rows: page, ...(left.length > limit && { next: CURSOR_PREFIX + page.at(-1)! }) };
      }),
    estimate: (query, context) => answer(context, () => ({ count: holders(query).length, coverage: 1 })),
  };
}
