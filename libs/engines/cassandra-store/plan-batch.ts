/**
 * Pure functions that compute the mutation for a batch or a clear. Each is a single mutation of one partition, which Cassandra
 * applies atomically. Cassandra's batch size thresholds apply only to multi-partition batches. The largest batch is about 4 MiB, a
 * quarter of the default `max_mutation_size`.
 */
import { type Item, refreshOf, TriptychError } from '@app/contracts';
import type { ItemResult, WriteAllRequest } from '@app/list-store';
import type { Change, Mutation, RowRead } from './partitions.js';
import { planAdd } from './plan-write.js';
import type { Seen } from './seen.js';
import type { WriteInputs } from './write-plan.js';

export interface PlannedBatch {
  /** Null if nothing needs to change. */
  readonly mutation: Mutation | null;
  readonly results: readonly ItemResult[];
}

export interface PlannedClear {
  readonly mutation: Mutation;
  readonly removed: number;
}

/** The positions of new items come from consecutive stamps that end at `inputs.stamp`. */
export function planBatch(
  { add = [], remove = [], refreshAtMs, isCopy }: WriteAllRequest,
  read: RowRead,
  inputs: WriteInputs,
): PlannedBatch {
  const { stamp, places } = inputs;
  const stored = new Map(read.items.map((found) => [found.item, found]));
  // As for a single removal, absent items get a tombstone too.
  const changes = remove.map((item): Change => ({ kind: 'remove', item }));
  const removals = remove.map((item): ItemResult => {
    const found = stored.get(item);
    return found === undefined ? { result: 'absent' } : { result: 'removed', item: withoutStamp(found) };
  });
  let itemCount = Math.max(0, (places?.length ?? read.head.itemCount) - remove.filter((item) => stored.has(item)).length);
  const adds = add.map(({ item, value, writtenAtMs }, at): ItemResult => {
    const found = stored.get(item) ?? null;
    try {
      const own = {
        ...inputs,
        isCopy,
        writtenAtMs,
        refreshAtMs: refreshOf({ writtenAtMs }, refreshAtMs),
        stamp: stamp - add.length + 1 + at,
      };
      const { mutation, result } = planAdd(item, { kind: 'add', value }, found, itemCount, own);
      changes.push(...(mutation?.changes ?? []));
      if (found === null) itemCount++;
      return { result: found === null ? 'added' : 'present', item: result! };
    } catch (error) {
      if (!(error instanceof TriptychError)) throw error;
      return { result: 'rejected', error };
    }
  });
  const mutation = changes.length === 0 ? null : { stamp, head: { stamp, itemCount }, changes };
  return { mutation, results: [...adds, ...removals] };
}

/**
 * A clear is one range tombstone, however long the list is. Its stamp is the highest one that the row or the session has used,
 * and the caller has advanced the head to it. Every write that begins after the read has a higher stamp, so no retry or delay
 * can remove it.
 * The head advances even if the list is empty, so that later writes are ordered after the clear.
 * @param nextStamp returns a new stamp that exceeds the given one
 * @param limit the stamp to use instead, for a clear that is limited to earlier writes
 */
export function planClear(
  { head }: Pick<RowRead, 'head'>,
  seen: Seen,
  nextStamp: (after: number) => number,
  limit?: number,
): PlannedClear {
  const highest = Math.max(1, head.stamp, seen.stamp, seen.pending);
  const stamp = limit ?? highest;
  const isWhole = head.stamp <= stamp;
  return {
    mutation: { stamp, head: { stamp: nextStamp(highest), itemCount: isWhole ? 0 : null }, changes: [{ kind: 'clear' }] },
    removed: isWhole ? head.itemCount : 0,
  };
}

const withoutStamp = ({ item, position, value, writtenAtMs }: Item): Item => ({ item, position, value, writtenAtMs });
