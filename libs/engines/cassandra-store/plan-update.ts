/**
 * Computes the mutation for an update of fields. The fields are written with the timestamp of the value that the update has read,
 * not with the current time. Whatever removes or replaces that value therefore deletes the fields too, even if they arrive later
 * and regardless of clocks (row model, F26 and F28).
 */
import { checkUpdate, KEEP_DATE, type Operation, TriptychError } from '@app/contracts';
import type { Merge, StoredItem } from './partitions.js';
import { entriesOf, generationOf, storedItem, writtenFields } from './item-columns.js';
import type { PlannedWrite, WriteInputs } from './write-plan.js';

/** Limits the entries of an item, because a deleted field keeps its entry until the next set. */
const ENTRIES_MAX_LENGTH = 32 * 1024;
/**
 * The generation of a refresh is this far in the past. It loses to a concurrent removal, but wins over the eviction of an old write
 * that it has not read.
 */
const REFRESH_LAG_US = 60_000_000;

/** @throws TriptychError REQUEST_INVALID, STORE_VALUE_TOO_LARGE */
export function planUpdate(
  found: StoredItem,
  { fields, defaults }: Operation & { kind: 'update' },
  inputs: WriteInputs,
): PlannedWrite {
  checkUpdate(found.value, fields);
  const { stamp, overrides, nowMs } = inputs;
  const refreshAtMs = inputs.refreshAtMs === KEEP_DATE ? undefined : inputs.refreshAtMs;
  // The fields also apply to a set of the session that has not arrived yet.
  const generation = Math.max(generationOf(found), overrides);
  const { item, position, value } = found;
  const dated = { item, position, value, writtenAtMs: Math.max(found.writtenAtMs, inputs.refreshAtMs ?? nowMs) };
  const change: Merge = { kind: 'merge', role: 'update', item: dated, fields, generation };
  const result = { ...dated, value: valueAfter(found, entriesOf(change, stamp)) };
  // A refresh must outlive an eviction, and an upsert must outlive a removal of the session that has not arrived yet.
  const keeps = refreshAtMs !== undefined || (defaults !== undefined && found.stamp <= overrides);
  const raised = Math.max(generation + 1, refreshAtMs === undefined ? 0 : stamp - REFRESH_LAG_US);
  const carried = writtenFields(found).filter((field) => !fields.some(({ name }) => name === field.name));
  const written: Merge = { ...change, item: result, ...(keeps && { role: 'keep', generation: raised, carried }) };
  return { mutation: { stamp, head: { stamp, itemCount: null }, changes: [written] }, result };
}

/** Returns exactly the bytes that a read will show. */
function valueAfter(found: StoredItem, entries: Readonly<Record<string, string>>): Uint8Array {
  const columns = found.updated?.columns ?? { value: found, position: found.position, fields: null };
  const fields = { ...columns.fields, ...entries };
  if (JSON.stringify(fields).length <= ENTRIES_MAX_LENGTH) return storedItem(found.item, { ...columns, fields })!.value;
  throw new TriptychError('STORE_VALUE_TOO_LARGE', `too many fields of ${found.item} have been updated: set its whole value`);
}
