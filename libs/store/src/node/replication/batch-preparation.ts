/**
 * The part of a batch's PREPARE that follows its one read. Each item gets the delta that a single write would get
 * (delta-preparation.ts), so a batch needs no rules of its own in the row model, and replicas of any release can apply it.
 */
import { assert, type PrepareBatchRequest, type PrepareRequest, refreshOf, replacesItem } from '@app/contracts';
import type { RowKnowledge } from '../../core/row/causal-map.js';
import { hasFields, isCell, type LiveDelta } from '../../core/row/delta.js';
import type { PreparedItem } from '../../core/row/prepared-batch.js';
import { lastWrittenAtMs } from '../../core/row/refresh.js';
import { namesOf } from '../../core/row/row-names.js';
import type { RowStore } from '../rows/row-store.js';
import { foundItem, listFull, type DeltaPreparation, type FoundItem } from './delta-preparation.js';
import { pendingOf, type ResolvedRequest } from './resolved-request.js';
import { valueRejection } from '../input/client-state.js';

export interface BatchRead {
  /** The live versions of each item, in the order of the batch's results. */
  readonly value: readonly (readonly LiveDelta[])[];
  readonly row: RowKnowledge;
}

export class BatchPreparation {
  constructor(
    private readonly rows: RowStore,
    private readonly single: DeltaPreparation,
  ) {}

  /**
   * Returns the adds and then the removals, each in request order. The removals count as applied when the adds need room.
   * @param isAllOrNothing whether to throw LIST_FULL if any add does not fit, instead of rejecting that add
   */
  prepare(request: PrepareBatchRequest, resolved: ResolvedRequest, read: BatchRead, isAllOrNothing: boolean): PreparedItem[] {
    const { rows, single } = this;
    const { table, row, add, remove, refreshAtMs } = request;
    const { schema, seen } = resolved;
    const key = namesOf(request);
    const names = [...add.map(({ item }) => item), ...remove];
    assert(read.value.length === names.length, 'the read of a batch covers each of its items');
    // The versions need to be read again only if the row has changed since the quorum read, or has a write in flight.
    const latest = rows.latestHeader(key) === read.row ? read.value : names.map((item) => rows.latestVersions(key, item));
    const isHeld = latest.map((versions) => versions.some(isCell));
    const foundAt = (at: number): FoundItem => foundItem(read.value[at]!, read.row, schema);
    const newItems = names.filter((_, at) => at < add.length && !isHeld[at]);
    let room = single.roomFor(key, schema, newItems) + isHeld.slice(add.length).filter(Boolean).length;
    if (request.isCopy === true) room = Infinity;
    if (isAllOrNothing && newItems.length > Math.max(0, room)) throw listFull(schema);

    const removals = remove.map((item, index): PreparedItem => {
      const at = add.length + index;
      const write: PrepareRequest = { table, row, item, operation: REMOVE };
      const found = foundAt(at);
      const { delta } = single.prepare(write, resolved, pendingOf(write, seen), found, latest[at]);
      const updates = [...new Set([...found.versions, ...latest[at]!])].filter(hasFields);
      return { outcome: found.item === null ? { result: 'absent' } : { result: 'removed', item: found.item }, delta, updates };
    });
    const adds = add.map(({ item, value, writtenAtMs }, at): PreparedItem => {
      const error = valueRejection(value) ?? (isHeld[at] || room-- > 0 ? null : listFull(schema));
      if (error !== null) return { outcome: { result: 'rejected', error }, delta: null };
      if (resolved.isImport && writtenAtMs !== undefined)
        return this.#imported({ table, row, item, writtenAtMs }, value, resolved, foundAt(at));
      // If a removal of the item is being written here, add the item again, even if the other replicas still show it.
      const found = isHeld[at] ? foundAt(at) : { ...foundAt(at), item: null };
      // Append a new item in batch order, even if a concurrent add of it has arrived since the read.
      const placement = found.item === null ? 'last' : undefined;
      const write: PrepareRequest = {
        table,
        row,
        item,
        writtenAtMs,
        refreshAtMs: refreshAtMs && refreshOf({ writtenAtMs }, refreshAtMs),
        operation: { kind: 'add', value, placement },
      };
      const prepared = single.prepare(write, resolved, pendingOf(write, seen), found, latest[at], true);
      return { outcome: { result: found.item === null ? 'added' : 'present', item: prepared.item! }, delta: prepared.delta };
    });
    return [...adds, ...removals];
  }

  /** A dated item supersedes only what the quorum read found. Any other write stays beside it, so no import makes an item older. */
  #imported(
    dated: Omit<PrepareRequest, 'operation'> & { readonly writtenAtMs: number },
    value: Uint8Array,
    resolved: ResolvedRequest,
    found: FoundItem,
  ): PreparedItem {
    const { item, versions } = found;
    if (item !== null && !replacesItem({ ...dated, value }, { ...item, writtenAtMs: lastWrittenAtMs(versions) }))
      return { outcome: { result: 'present', item }, delta: null };
    const write: PrepareRequest = { ...dated, operation: { kind: 'add', value } };
    const prepared = this.single.prepare(
      write,
      resolved,
      pendingOf(write, resolved.seen),
      { ...found, item: null },
      versions,
      true,
    );
    return { outcome: { result: item === null ? 'added' : 'present', item: prepared.item! }, delta: prepared.delta };
  }
}

const REMOVE = { kind: 'remove' } as const;
