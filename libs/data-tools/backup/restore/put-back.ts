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
import type { RestoredRows } from '@app/store/adapters';
import { callContext, isErasedMember, readList, skippedMember, type Change, type ChangeOptions } from './list-changes.js';

export interface RowToFill {
  readonly key: RowKey;
  /** The row in the backup, in order. */
  readonly items: readonly Item[];
  /** The items to put back if they are missing. */
  readonly wanted: ReadonlySet<string>;
}

interface PutBackOptions extends ChangeOptions {
  /** What to do with an item that has another value than in the backup. Default: it is not even reported. */
  readonly ifChanged?: 'keep' | 'overwrite' | undefined;
}

/** The value of a set's item never changes. */
const hasOverwrites = (key: RowKey): boolean =>
  STORED_TABLES.some(({ name, siblings }) => name === key.table && siblings === 'latest');

export function wholeRow(rows: RestoredRows, key: RowKey): RowToFill {
  const items = rows.items(key);
  return { key, items, wanted: new Set(items.map(({ item }) => item)) };
}

/** If called again after a failure, continues with the items that are still missing. */
export async function putBack(
  store: Pick<ListStore, 'list' | 'write'>,
  { key, items, wanted }: RowToFill,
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
      if (!options.isDryRun) await add(store, key, found, previous === null ? 'first' : { after: previous });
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

async function add(store: Pick<ListStore, 'write'>, key: RowKey, found: Item, placement?: Placement): Promise<void> {
  const { item, value, writtenAtMs } = found;
  const operation = { kind: 'add', value, ...(placement !== undefined && { placement }) } as const;
  try {
    await lastValueFrom(store.write({ ...key, item, operation, writtenAtMs, level: 'QUORUM' }, callContext()));
  } catch (error) {
    // The user has removed that neighbour in the meantime.
    if (!(error instanceof TriptychError && error.code === 'NEIGHBOUR_NOT_FOUND') || placement === undefined) throw error;
    await add(store, key, found);
  }
}
