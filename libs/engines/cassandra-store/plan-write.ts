/** Pure functions that compute the mutation for a write from the current state of the row. */
import {
  checkUpdate,
  CLOCK_SKEW_MAX_MS,
  type FieldChange,
  type Item,
  type Operation,
  replacesItem,
  TriptychError,
  withFields,
} from '@app/contracts';
import type { Change, Mutation, RowRead, StoredItem } from './partitions.js';
import { generationOf } from './item-columns.js';
import type { ListTable } from './list-table.js';
import { planUpdate } from './plan-update.js';
import { hasNeighbour, positionFor } from './position.js';
import type { PlannedWrite, WriteInputs } from './write-plan.js';

export const VALUE_MAX_BYTES = 8 * 1024;
/**
 * Once a list exceeds this fraction of the item limit, every add counts the items exactly. Shorter lists use the approximate
 * count in the head (partitions.ts), which is corrected periodically. The approximate count drifts because concurrent adds read the
 * same number, and each of them writes that number plus one.
 */
const EXACT_FROM = 0.9;
/** The count is corrected each time the list grows by this fraction of the limit. */
const COUNTED_EVERY = 0.01;

/** Returns whether the write must read all positions, either to find a neighbour or to count the items exactly. */
export function needsPlaces(
  { maxItemsPerRow }: ListTable,
  { head, items }: RowRead,
  newCount: number,
  operation?: Operation,
): boolean {
  if (operation !== undefined && 'placement' in operation && hasNeighbour(operation.placement)) return true;
  if (newCount === 0 || items.length === newCount) return false;
  const itemCount = head.itemCount + newCount;
  const correctionsAt = (count: number): number => Math.floor(count / (COUNTED_EVERY * maxItemsPerRow));
  return itemCount > EXACT_FROM * maxItemsPerRow || correctionsAt(itemCount) > correctionsAt(head.itemCount);
}

/** @throws TriptychError ITEM_NOT_FOUND, NEIGHBOUR_NOT_FOUND, POSITION_EXHAUSTED, LIST_FULL, STORE_VALUE_TOO_LARGE */
export function planWrite(item: string, operation: Operation, read: RowRead, inputs: WriteInputs): PlannedWrite {
  if (operation.kind === 'update' && inputs.table.updatable !== true)
    throw new TriptychError('REQUEST_INVALID', `the items of ${inputs.table.name} have no fields to update`);
  const found = read.items.find((stored) => stored.item === item) ?? null;
  const { stamp, places } = inputs;
  const itemCount = places?.length ?? read.head.itemCount;
  if (operation.kind === 'remove' && inputs.writtenBeforeMs !== undefined) {
    if (found === null || found.writtenAtMs >= inputs.writtenBeforeMs) return { mutation: null, result: null };
    // A tombstone wins a tie. It gets the lowest stamp that covers the old columns, so that it loses to a concurrent write.
    const removal = mutationOf(stamp, Math.max(0, itemCount - 1), [{ kind: 'remove', item }]);
    return { mutation: { ...removal, stamp: Math.max(generationOf(found), 1_000 * inputs.writtenBeforeMs - 1) }, result: null };
  }
  if (operation.kind === 'remove') {
    // Write the tombstone even if the item is absent, because an add that missed its quorum may still arrive.
    const left = Math.max(0, itemCount - (found === null ? 0 : 1));
    return { mutation: mutationOf(stamp, left, [{ kind: 'remove', item }]), result: null };
  }
  if (operation.kind === 'add') return planAdd(item, operation, found, itemCount, inputs);
  if (found === null && operation.kind === 'update' && operation.defaults !== undefined)
    return planCreation(item, operation.defaults, operation.fields, itemCount, inputs);
  if (found === null) throw new TriptychError('ITEM_NOT_FOUND', `${item} is not in the list`);
  if (operation.kind === 'update') return planUpdate(found, operation, inputs);
  return planExisting(found, operation, itemCount, inputs);
}

/** @throws TriptychError like `planWrite` */
export function planAdd(
  item: string,
  operation: Operation & { kind: 'add' },
  found: StoredItem | null,
  itemCount: number,
  inputs: WriteInputs,
): PlannedWrite {
  requireSize(item, operation.value);
  if (inputs.importedFrom !== undefined && inputs.writtenAtMs !== undefined)
    return planImport(item, operation, found, itemCount, inputs);
  return found === null ? planNew(item, operation, itemCount, inputs) : planExisting(found, operation, itemCount, inputs);
}

/**
 * An imported item gets a low stamp instead of the current time, so that it loses to every write that the read has not shown: the
 * lowest stamp that replaces the item that was found, or else its own date.
 */
function planImport(
  item: string,
  operation: Operation & { kind: 'add' },
  found: StoredItem | null,
  itemCount: number,
  inputs: WriteInputs,
): PlannedWrite {
  const put = (result: Item, stamp: number): PlannedWrite => ({
    mutation: mutationOf(inputs.stamp, itemCount + Number(found === null), [{ kind: 'put', item: result, stamp }]),
    result,
  });
  if (found === null) {
    const result = planNew(item, operation, itemCount, inputs).result!;
    return put(result, Math.min(inputs.stamp, Math.max(inputs.importedFrom!, 1_000 * result.writtenAtMs)));
  }
  const writtenAtMs = dateOf(inputs.writtenAtMs, inputs.nowMs);
  const result = { item, position: found.position, value: operation.value, writtenAtMs };
  return replacesItem(result, found) ? put(result, generationOf(found) + 1) : { mutation: null, result: found };
}

function planExisting(
  found: StoredItem,
  operation: Operation & { kind: 'add' | 'move' },
  itemCount: number,
  inputs: WriteInputs,
): PlannedWrite {
  const { item } = found;
  const { stamp, places } = inputs;
  const replaces = operation.kind === 'add' && inputs.table.siblings === 'latest';
  const { placement } = operation;
  const refreshAtMs = operation.kind === 'add' ? inputs.refreshAtMs : undefined;
  const dateMs = replaces ? dateOf(inputs.writtenAtMs, inputs.nowMs) : found.writtenAtMs;
  const result: Item = {
    item,
    position: placement === undefined ? found.position : positionFor(item, placement, places ?? [], stamp, inputs.mark),
    value: replaces ? operation.value : found.value,
    writtenAtMs: refreshAtMs === undefined ? dateMs : Math.max(refreshAtMs, found.writtenAtMs),
  };
  // Rewrite the whole item if an earlier removal with an unknown outcome could still delete it.
  const isWhole =
    replaces || refreshAtMs !== undefined || found.stamp < inputs.overrides || (operation.kind === 'add' && inputs.rewritesFound);
  if (!isWhole && placement === undefined) return { mutation: null, result };
  const place: Change = { kind: 'place', place: { item, position: result.position } };
  if (isWhole && operation.kind === 'move' && inputs.hasFields) {
    // Writing the value would discard concurrent updates.
    const generation = Math.max(generationOf(found), inputs.overrides) + 1;
    const kept: Change = { kind: 'merge', role: 'keep', item: result, fields: [], generation };
    return { mutation: mutationOf(stamp, itemCount, [kept, place]), result };
  }
  return { mutation: mutationOf(stamp, itemCount, [isWhole ? { kind: 'put', item: result } : place]), result };
}

function planNew(
  item: string,
  { value, placement = 'last' }: Operation & { kind: 'add' },
  itemCount: number,
  inputs: WriteInputs,
): PlannedWrite {
  requireRoom(itemCount + 1, inputs);
  const { stamp, places, mark, nowMs, writtenAtMs } = inputs;
  const result: Item = {
    item,
    position: positionFor(item, placement, places ?? [], stamp, mark),
    value,
    writtenAtMs: inputs.refreshAtMs ?? dateOf(writtenAtMs, nowMs),
  };
  return { mutation: mutationOf(stamp, itemCount + 1, [{ kind: 'put', item: result }]), result };
}

/** The defaults are only the item's fallback, so they lose to every field and value that anybody writes. */
function planCreation(
  item: string,
  defaults: Uint8Array,
  fields: readonly FieldChange[],
  itemCount: number,
  inputs: WriteInputs,
): PlannedWrite {
  checkUpdate(defaults, fields);
  const { mutation, result } = planNew(item, { kind: 'add', value: withFields(defaults, fields) }, itemCount, inputs);
  const change: Change = { kind: 'merge', role: 'create', item: result!, fields, generation: inputs.stamp };
  return { mutation: { ...mutation!, changes: [change] }, result };
}

const mutationOf = (stamp: number, itemCount: number, changes: readonly Change[]): Mutation => ({
  stamp,
  head: { stamp, itemCount },
  changes,
});

/**
 * Returns the current time, or the time of the row's last write if that is slightly later. An item that is added after an erasure
 * is then dated after it, even by a gateway whose clock is behind.
 */
export function timeAfter(headStamp: number, nowMs: number): number {
  const headMs = Math.floor(headStamp / 1_000);
  return headMs > nowMs && headMs <= nowMs + CLOCK_SKEW_MAX_MS ? headMs : nowMs;
}

/** Replaces a date that is more than a minute in the future with the current time. */
const dateOf = (writtenAtMs: number | undefined, nowMs: number): number =>
  writtenAtMs === undefined || writtenAtMs > nowMs + CLOCK_SKEW_MAX_MS ? nowMs : writtenAtMs;

function requireSize(item: string, value: Uint8Array): void {
  if (value.length <= VALUE_MAX_BYTES) return;
  throw new TriptychError(
    'STORE_VALUE_TOO_LARGE',
    `the value of ${item} has ${value.length} bytes; the maximum is ${VALUE_MAX_BYTES}`,
    { bytes: value.length, maxBytes: VALUE_MAX_BYTES },
  );
}

function requireRoom(itemCount: number, { table: { maxItemsPerRow: maxItems }, places, isCopy }: WriteInputs): void {
  if (places === null || isCopy || itemCount <= maxItems) return;
  throw new TriptychError('LIST_FULL', `a list holds at most ${maxItems} items`, { maxItems });
}
