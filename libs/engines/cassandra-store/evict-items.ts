/**
 * `Retention.evict` for Cassandra. Each item gets a tombstone with its own stamp instead of the current time, so every refresh wins
 * over it, in whatever order the two arrive.
 */
import { BATCH_ITEMS_MAX, type CallContext, type Item } from '@app/contracts';
import { chunksOf, type EvictRequest } from '@app/list-store';
import { concatMap, from, map, type Observable, reduce } from 'rxjs';
import { atLevels, levelsOf } from './at-levels.js';
import type { Change, StoredItem } from './partitions.js';
import { generationOf } from './item-columns.js';
import { ANY_LIST_MAX_ITEMS } from './read-page.js';
import { decodeSeen, encodeSeen } from './seen.js';
import type { WriteSteps } from './write-steps.js';

export function evictItems(
  steps: WriteSteps,
  request: EvictRequest,
  context: CallContext,
): Observable<{ readonly seen: Uint8Array }> {
  const { partitions, clock } = steps.options;
  const [seen, levels] = [decodeSeen(request.seen), levelsOf({ level: 'QUORUM' })];
  const shown = new Map(request.items.map((one) => [one.item, one]));
  // Reading the whole row also corrects the count in its head, which decides when the next add evicts.
  return atLevels(clock, levels, context.deadlineMs, (consistency, timeoutMs) =>
    partitions.readRow(request, ANY_LIST_MAX_ITEMS, { consistency, timeoutMs }),
  ).pipe(
    concatMap(({ value: { head, items } }) => {
      const evicted = items.filter((found) => isAsShown(found, shown.get(found.item), seen.stamp));
      return from(chunksOf(evicted, BATCH_ITEMS_MAX)).pipe(
        concatMap((some, at) => {
          const stamp = steps.stamps.next(head.stamp);
          const itemCount = items.length - at * BATCH_ITEMS_MAX - some.length;
          const mutation = { stamp, head: { stamp, itemCount }, changes: some.flatMap(tombstonesOf) };
          return steps.mutate(request, mutation, levels, context).pipe(map(() => stamp));
        }),
      );
    }),
    reduce((highest, stamp) => Math.max(highest, stamp), seen.stamp),
    map((stamp) => ({ seen: encodeSeen({ ...seen, stamp }) })),
  );
}

/** The stamp alone proves nothing, because a delayed write can have a lower stamp than the head that was read. */
const isAsShown = (found: StoredItem, shown: Item | undefined, headStamp: number): boolean =>
  found.writtenAtMs === shown?.writtenAtMs &&
  Buffer.compare(found.value, shown.value) === 0 &&
  (found.updated ?? found).stamp <= headStamp;

/** The position of a move is deleted separately, because a refresh that is still on its way can have a lower stamp than the move. */
function tombstonesOf(found: StoredItem): Change[] {
  const { item, positionStamp = 0 } = found;
  const stamp = generationOf(found);
  const removal: Change = { kind: 'remove', item, stamp };
  return positionStamp > stamp ? [removal, { kind: 'unplace', item, stamp: positionStamp }] : [removal];
}
