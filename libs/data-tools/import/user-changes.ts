/** Decides which changes an import may make to a list without undoing an erasure, or what the list's owner has done. */
import type { Item, RowKey } from '@app/contracts';
import { storedValue } from '@app/privacy';
import type { EarlierImports } from './earlier-imports.js';
import type { FollowedLists } from './followed-lists.js';
import type { ImportedItem } from './sources/item-list.js';

export interface ImportHistory {
  readonly earlier?: EarlierImports | null | undefined;
  /** Set with `--follow`. Without it, nothing is removed. */
  readonly followed?: FollowedLists | undefined;
  /** The value of `--undated`, in ms since 1970. */
  readonly undatedMs?: number | undefined;
  /** Whether to make the changes that may undo a user's. It does not override an erasure. */
  readonly force?: boolean | undefined;
}

export interface Permitted {
  /** The items that the list should have, in order. */
  readonly items: readonly Item[];
  /** Whether to remove a stored item that is not among them. */
  readonly removes: (stored: Item) => boolean;
  /** Whether the stored items must stay in their places. */
  readonly keepsOrder: boolean;
  /** The items with `--force`. Undefined if that option would make no difference. */
  readonly forced: readonly Item[] | undefined;
}

/** Follows the number of such items in a summary. */
export const ERASED = 'skipped as undated or older than an erasure';

/** A default date does not show when an item was written, so it cannot show that the item followed the erasure. */
export const isErased = (
  { isUndated, writtenAtMs }: Pick<ImportedItem, 'isUndated' | 'writtenAtMs'>,
  erasedAtMs: number | null,
): boolean => erasedAtMs !== null && (isUndated === true || writtenAtMs <= erasedAtMs);

export function permittedChanges(
  history: ImportHistory,
  key: RowKey,
  imported: readonly ImportedItem[],
  stored: readonly Item[],
): Permitted {
  const { earlier, followed, undatedMs, force } = history;
  const storedByName = new Map(stored.map((one) => [one.item, one]));
  const wasCopied = followed?.copied(key.row);
  /** The modification time of a file does not show that its item is newer than the stored one. */
  const rivalOf = (one: ImportedItem): Item | undefined =>
    one.isUndated && undatedMs === undefined ? storedByName.get(one.item) : undefined;
  const forced = imported
    .filter((one) => storedByName.has(one.item) || !wasCopied?.(one))
    .map((one): ImportedItem => {
      const rival = rivalOf(one);
      return rival && (key.table === 'favorites' || Buffer.compare(rival.value, one.value) === 0) ? rival : one;
    });
  const removes = removable(history, key);
  const isRepeat = !wasCopied && wasImported(earlier, imported, storedByName);
  if (force || (!isRepeat && !forced.some(rivalOf))) return { items: forced, removes, keepsOrder: false, forced: undefined };
  const mayBeRemoved = ({ item, isUndated, writtenAtMs }: ImportedItem): boolean =>
    isRepeat && !storedByName.has(item) && (isUndated === true || writtenAtMs <= earlier!.untilMs);
  const items = forced.filter((one) => !mayBeRemoved(one)).map((one) => rivalOf(one) ?? one);
  return { items, removes, keepsOrder: isRepeat, forced };
}

/** A later dump is another source, but it shares items and their dates with the lists that were imported before. */
function wasImported(
  earlier: ImportHistory['earlier'],
  imported: readonly ImportedItem[],
  stored: ReadonlyMap<string, Item>,
): boolean {
  if (!earlier) return false;
  const isStored = ({ item, isUndated, writtenAtMs }: ImportedItem): boolean =>
    isUndated ? stored.has(item) : stored.get(item)?.writtenAtMs === writtenAtMs;
  return earlier.hasSameSource || imported.some(isStored);
}

/**
 * Only an item that came from the source is removed. If an earlier run copied it, it must have a sign of that: the date from
 * `--undated`, or a favorite's lack of the zone that a gateway stores.
 */
function removable({ earlier, followed, undatedMs }: ImportHistory, { table, row }: RowKey): Permitted['removes'] {
  if (followed === undefined) return () => false;
  const wasWritten = followed.written(row);
  const hasSign = ({ value, writtenAtMs }: Item): boolean =>
    writtenAtMs === undatedMs || (table === 'favorites' && Object(storedValue(value)).zone === null);
  // Items from other sources have the same signs.
  const isOnlySource = earlier?.hasSameSource === true && !earlier.hasOtherSource;
  return (one) => wasWritten(one) || (isOnlySource && one.writtenAtMs <= earlier.untilMs && hasSign(one));
}
