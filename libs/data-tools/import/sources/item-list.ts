/** Builds a user's list from item records, in the format in which the services store it. */
import { hash } from 'node:crypto';
import type { Item, ListRequest } from '@app/contracts';
import type { ListReply } from '@app/list-store';
import { encodeAddedFrom, encodeMark } from '@app/films/services';
import { storedJson } from '@app/services';
import { placeOf } from '@app/settings';
import { type ItemRecord, type ListTable, MARKS, maxItemsOf, nounOf, type RecordOptions } from './item-record.js';
import { quoted, SourceError } from './source-error.js';

export interface ImportedItem extends Item {
  /** Set if the source has no date for the item, so that `writtenAtMs` is a default. */
  readonly isUndated?: boolean;
}

export interface ListOptions extends Pick<RecordOptions, 'declared'> {
  readonly table: ListTable;
  /**
   * How to order items that have no position. By default, the items keep the source order, and the list is rejected if their
   * dates contradict that order.
   */
  readonly order?: 'rows' | 'dates' | undefined;
  /** Whether to keep the later of two records for the same item. By default, conflicting records are rejected. */
  readonly takesLatest?: boolean | undefined;
  /** The date for items that have none, in ms since 1970. */
  readonly undatedMs: number;
  /** Describes a record's location, for messages. */
  readonly place: (record: ItemRecord) => string;
  /** Returns the genre slug that is stored with a favorite. */
  readonly genreOf?: ((film: string) => string | null) | undefined;
}

/**
 * Removes duplicates, and sorts the items into list order.
 * @param records one user's records, in source order
 * @throws SourceError
 */
export function listOf(records: readonly ItemRecord[], options: ListOptions): ItemRecord[] {
  const items = inOrder(eachOnce(records, options), options);
  const max = maxItemsOf(options.table);
  if (items.length > max)
    throw new SourceError(
      `the list of ${quoted(items[0]!.user)} has ${items.length} ${nounOf(options)}s, but the maximum is ${max}`,
    );
  return items;
}

export function itemsOf(
  records: readonly ItemRecord[],
  { table, genreOf, undatedMs }: Omit<ListOptions, 'place'>,
): ImportedItem[] {
  const kind = MARKS[table];
  return records.map(({ item, atMs, changedMs, value, isJson }, at) => ({
    item,
    position: String(at).padStart(5, '0'),
    value: isJson
      ? storedJson(value as string)
      : kind === null
        ? addedFrom(value as string | null, genreOf?.(item) ?? null)
        : encodeMark(kind, value as number),
    writtenAtMs: changedMs ?? atMs ?? undatedMs,
    ...((changedMs ?? atMs) === null && { isUndated: true }),
  }));
}

const VALUES_CACHED = 1_000;
/** Encoded values by device and then by genre. Most sources have few devices. */
const values = new Map<string | null, Map<string | null, Uint8Array>>();

function addedFrom(device: string | null, genre: string | null): Uint8Array {
  if (values.size > VALUES_CACHED) values.clear();
  const byGenre = values.get(device) ?? new Map<string | null, Uint8Array>();
  let value = byGenre.get(genre);
  if (value === undefined) values.set(device, byGenre.set(genre, (value = encodeAddedFrom({ zone: null, device }, genre))));
  return value;
}

const lastWriteOf = ({ atMs, changedMs }: ItemRecord): number => changedMs ?? atMs ?? Infinity;

function eachOnce(records: readonly ItemRecord[], { takesLatest, declared, place }: ListOptions): ItemRecord[] {
  const items = new Map<string, ItemRecord>();
  for (const record of records) {
    const other = items.get(record.item);
    if (other === undefined) items.set(record.item, record);
    else if (takesLatest) {
      if (lastWriteOf(record) < lastWriteOf(other)) continue;
      // Delete first, so that the item takes the position of the later record.
      items.delete(record.item);
      items.set(record.item, record);
    } else if (lastWriteOf(record) !== lastWriteOf(other) || record.order !== other.order || record.value !== other.value) {
      throw new SourceError(
        `${place(other)} and ${place(record)} have the ${nounOf({ declared })} ${quoted(record.item)} of ${quoted(record.user)} with different data: correct one of them, or keep the later one with --duplicates latest`,
      );
    }
  }
  return [...items.values()];
}

/**
 * Sorts items into list order.
 * @throws SourceError
 */
export function inOrder<T extends ItemRecord>(items: T[], { table, order, undatedMs, declared, place }: ListOptions): T[] {
  const byDate = (): T[] => items.toSorted((a, b) => (a.atMs ?? undatedMs) - (b.atMs ?? undatedMs));
  if (table !== 'favorites') return byDate();
  const unplaced = items.find((item) => item.order === null);
  if (unplaced === undefined) return items.toSorted((a, b) => a.order! - b.order!);
  if (items.some((item) => item.order !== null))
    throw new SourceError(
      `${place(unplaced)} has no position, but other ${nounOf({ declared })}s of ${quoted(unplaced.user)} do`,
    );
  if (order !== undefined) return order === 'dates' ? byDate() : items;
  const dated = items.filter(({ atMs }) => atMs !== null);
  const at = dated.findIndex(({ atMs }, index) => index > 0 && atMs! < dated[index - 1]!.atMs!);
  if (at === -1) return items;
  throw new SourceError(
    `the ${nounOf({ declared })}s of ${quoted(dated[at]!.user)} are not in date order (${place(dated[at - 1]!)} and ${place(dated[at]!)}): choose the list order with --order dates (oldest first) or --order rows (as in the source)`,
  );
}

export const orderWithoutEffect = (): SourceError =>
  new SourceError('--order has no effect, because the source has positions: remove the option, or the position column');

/** Returns a hash of the list's content. */
export function versionOf(items: readonly Item[]): string {
  const content = items
    .map(
      ({ item, value, writtenAtMs }) =>
        `${item}\t${writtenAtMs}\t${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('latin1')}`,
    )
    .join('\n');
  return hash('sha1', content, 'base64url');
}

/** Returns the page that a store holding these items would return. */
export function pageOf(items: readonly Item[], { limit, after }: Pick<ListRequest, 'limit' | 'after'>): ListReply {
  const from = after === undefined ? 0 : items.findIndex(({ position }) => position > after.position);
  const rest = from === -1 ? [] : items.slice(from);
  return {
    items: rest.slice(0, limit),
    more: rest.length > limit,
    achieved: { level: 'QUORUM', fallback: false },
    seen: new Uint8Array(0),
  };
}

/** Assigns users to groups evenly and deterministically. */
export const groupOf = (user: string, groups: number): number => Math.floor(placeOf('copy', user) * groups);
