/**
 * Restores items from a backup into a running cluster, even if they were removed since. Used by `triptych restore` with
 * --undo-removals, --user, --group or --with-removed.
 *
 * It makes ordinary writes, and never removes anything. Each missing item is added with its original date, at its
 * former position among the items that are present.
 */
import { lastValueFrom } from 'rxjs';
import { STORED_TABLES, TriptychError, type Item, type Placement, type RowKey } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { isErasureRow } from '@app/privacy';
import type { RestoredRows } from '@app/store/adapters';
import { callContext, isErasedMember, readList, skippedMember, type Change, type ChangeOptions } from './list-changes.js';

export interface RowToFill {
  readonly key: RowKey;
  /** The row in the backup, in order. */
  readonly items: readonly Item[];
  /** The items to put back if they are missing. */
  readonly wanted: ReadonlySet<string>;
  /** The length up to which the row may grow regardless of the item limit. Default: 0. */
  readonly exemptLength?: number;
}

interface PutBackOptions extends ChangeOptions {
  /** What to do with an item that has another value than in the backup. Default: it is not even reported. */
  readonly ifChanged?: 'keep' | 'overwrite' | undefined;
}

const tableOf = (key: RowKey) => STORED_TABLES.find(({ name }) => name === key.table)!;

/** The value of a set's item never changes. */
const hasOverwrites = (key: RowKey): boolean => tableOf(key).siblings === 'latest';

/** A row may become as long as it was in the backup. Nobody can make room among the erasure records, so they always fit. */
export function wholeRow(rows: Pick<RestoredRows, 'items'>, key: RowKey): RowToFill {
  const items = rows.items(key);
  const exemptLength = isErasureRow(key) ? Infinity : items.length;
  return { key, items, wanted: new Set(items.map(({ item }) => item)), exemptLength };
}

/**
 * If called again after a failure, continues with the items that are still missing.
 * @throws TriptychError LIST_FULL, also in a dry run; any other error from the store
 */
export async function putBack(
  store: Pick<ListStore, 'list' | 'write'>,
  { key, items, wanted, exemptLength = 0 }: RowToFill,
  options: PutBackOptions,
): Promise<void> {
  if (wanted.size === 0) return;
  const { items: present } = await readList(store, key);
  let previous: string | null = null;
  for (const found of items) {
    const { item } = found;
    const kind = wanted.has(item) ? changeOf(key, found, present.get(item), options) : undefined;
    if (kind === 'skip') options.warn(skippedMember(key, item));
    if (kind === 'put back' || kind === 'overwrite') {
      const isExempt = present.size < exemptLength;
      const placement = previous === null ? 'first' : { after: previous };
      if (!options.isDryRun) await add(store, { ...key, ...(isExempt && { isCopy: true }) }, found, placement);
      else if (kind === 'put back' && !isExempt) requireRoom(key, present.size);
      present.set(item, found);
    }
    if (kind !== undefined) options.onChange({ key, item, kind });
    if (present.has(item)) previous = item;
  }
}

function changeOf(key: RowKey, then: Item, now: Item | undefined, options: PutBackOptions): Change['kind'] | undefined {
  const { ifChanged } = options;
  if (now !== undefined && (!ifChanged || !hasOverwrites(key) || Buffer.compare(now.value, then.value) === 0)) return undefined;
  if (isErasedMember(key, then, options)) return 'skip';
  return now === undefined ? 'put back' : ifChanged;
}

function requireRoom(key: RowKey, length: number): void {
  const max = tableOf(key).maxItemsPerRow;
  if (length >= max) throw new TriptychError('LIST_FULL', `a list holds at most ${max} items`, { max });
}

async function add(
  store: Pick<ListStore, 'write'>,
  row: RowKey & { readonly isCopy?: true },
  found: Item,
  placement?: Placement,
): Promise<void> {
  const { item, value, writtenAtMs } = found;
  const operation = { kind: 'add', value, ...(placement !== undefined && { placement }) } as const;
  try {
    await lastValueFrom(store.write({ ...row, item, operation, writtenAtMs, level: 'QUORUM' }, callContext()));
  } catch (error) {
    // The user has removed that neighbour in the meantime.
    if (!(error instanceof TriptychError && error.code === 'NEIGHBOUR_NOT_FOUND') || placement === undefined) throw error;
    await add(store, row, found);
  }
}
