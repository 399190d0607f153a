/**
 * Combines the columns of one Cassandra row into an item. Updates never write the column `value`. They write entries of the map
 * column `fields`, each of which has its own stamp:
 *
 *     u:NAME            a field that an update wrote
 *     c:NAME            a field that the creation of the item wrote
 *     k=NAME            a field that a refresh kept, which applies to the fallback, whichever write that comes from
 *     value, position   the fallback, which is used while the column of that name is null
 *
 * An entry has two times. Its write timestamp, the generation, decides which sets and removals outdate it (plan-update.ts). Its stamp
 * orders the updates. The stamp comes first in the entry's text, because Cassandra keeps the greater value if timestamps are equal.
 * A creation has keys of its own, because its generation may exceed that of a later update.
 */
import { type FieldChange, fieldsOfValue, withFields } from '@app/contracts';
import type { ItemColumns, Merge, StoredItem } from './partitions.js';
import { lastPosition } from './position.js';

interface Entry {
  readonly key: string;
  readonly stamp: number;
  readonly generation: number;
  readonly writtenAtMs: number;
  /** For a field, its JSON, or nothing if it is deleted. */
  readonly content: string;
}

export const FALLBACK_POSITION = 'position';
const FALLBACK_VALUE = 'value';
const STAMP_DIGITS = String(Number.MAX_SAFE_INTEGER).length;

/** Returns the entries that a change writes. */
export function entriesOf({ item, fields, carried = [], generation, role }: Merge, stamp: number): Record<string, string> {
  const times = `${String(stamp).padStart(STAMP_DIGITS, '0')} ${generation} ${item.writtenAtMs} `;
  const entries = fields.map(({ name, json }) => [`${role === 'create' ? 'c' : 'u'}:${name}`, times + (json ?? '')]);
  entries.push(...carried.map(({ name, json }) => [`k=${name}`, times + (json ?? '')]));
  if (role !== 'update')
    entries.push(
      [FALLBACK_VALUE, times + Buffer.from(item.value).toString('base64')],
      [FALLBACK_POSITION, times + item.position],
    );
  return Object.fromEntries(entries) as Record<string, string>;
}

function entryOf(key: string, text: string): Entry {
  const times = text.split(' ', 3);
  const [stamp = 0, generation = 0, writtenAtMs = 0] = times.map(Number);
  return { key, stamp, generation, writtenAtMs, content: text.slice(times.join(' ').length + 1) };
}

/**
 * Returns null if the row is not an item, as when a move has raced with a removal.
 * @param valueStamp the write timestamp of the column `value`
 * @param fallback the text of the entry FALLBACK_POSITION
 */
export function positionOf(position: string | null, valueStamp: number | null, fallback: string | null): string | null {
  if (fallback !== null) return position ?? entryOf(FALLBACK_POSITION, fallback).content;
  // An eviction can delete the position of a move that overtook the add.
  return valueStamp === null ? null : (position ?? lastPosition(valueStamp, '1'));
}

/** Returns null if the row is not an item. */
export function storedItem(item: string, columns: ItemColumns): StoredItem | null {
  const { value, fields, positionStamp } = columns;
  const position = positionOf(columns.position, value?.stamp ?? null, fields?.[FALLBACK_POSITION] ?? null);
  if (position === null) return null;
  if (fields === null) return value && { item, position, positionStamp, ...value };
  // A set leaves the older entries in place if its gateway does not know the column.
  const entries = Object.entries(fields)
    .map(([key, text]) => entryOf(key, text))
    .filter(({ generation }) => generation >= (value?.stamp ?? 0))
    .sort((a, b) => a.stamp - b.stamp || (a.key < b.key ? -1 : 1));
  const fallback = entries.find(({ key }) => key === FALLBACK_VALUE);
  const base = value?.value ?? (fallback && Buffer.from(fallback.content, 'base64'));
  if (base === undefined) return null;
  const kept = value ? [] : entries.filter(({ key }) => key[1] === '=');
  const latest = new Map(
    [...kept, ...entries.filter(({ key }) => key[1] === ':')].map(({ key, content }) => [key.slice(2), content || null]),
  );
  const changes = [...latest.keys()].sort().map((name) => ({ name, json: latest.get(name) ?? null }));
  const highest = (time: 'stamp' | 'generation' | 'writtenAtMs', least = 0): number =>
    Math.max(least, ...entries.map((entry) => entry[time]));
  return {
    item,
    position,
    positionStamp,
    value: changes.length === 0 ? base : withFields(base, changes),
    writtenAtMs: highest('writtenAtMs', value?.writtenAtMs),
    stamp: fallback?.generation ?? value!.stamp,
    updated: { columns, generation: highest('generation', value?.stamp), stamp: highest('stamp', value?.stamp) },
  };
}

/** Returns the fields of an item that somebody has written. The others are the defaults of a creation. */
export function writtenFields({ value, updated }: StoredItem): FieldChange[] {
  const shown = fieldsOfValue(value);
  if (updated === undefined || updated.columns.value !== null) return shown;
  const keys = Object.keys(updated.columns.fields ?? {}).filter((key) => key[1] === ':' || key[1] === '=');
  return [...new Set(keys.map((key) => key.slice(2)))].map(
    (name) => shown.find((field) => field.name === name) ?? { name, json: null },
  );
}

/** Returns the lowest stamp of a tombstone that deletes the item's value and all its fields. */
export const generationOf = ({ stamp, updated }: StoredItem): number => updated?.generation ?? stamp;
