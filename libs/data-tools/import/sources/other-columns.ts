/** Finds what must not be ignored in the columns and keys that a list does not use: dates, and marks of deleted rows. */
import { looksLikeDate } from './date-order.js';
import type { FileOptions } from './file-options.js';
import { bare, booleanOf, isMissing } from './item-record.js';
import { isNested } from './json-reader.js';
import { JsonNumber } from './json-records.js';
import { quoted, SourceError } from './source-error.js';
import type { ColumnsOf } from './vocabulary.js';

export const DELETION_MARK: RegExp =
  /(?:^|\.(?!delete(?:\.|$)))[_ ]*(?:is|date|soft)?[-_ ]?(?:deleted?|deletion|del(?=[-_ ]?flag)|removed|discarded)[-_ ]?(?:at|on|date|time|timestamp|ts|flag)?(?:[-_ ]?utc)? *(?:\.|$)/i;
/** What a live row has in a column that cannot be NULL. `Buffer` is the type of a bit that Node has written as JSON. */
export const NEVER: RegExp = /^(?:(?:000[01]|9999)-\d\d-|1970-01-01|(?:-?infinity|0\.0+|Buffer)$)/i;

const isSet = (text: string): boolean => !isMissing(text) && booleanOf(text) !== false && !NEVER.test(text);

/** Returns each plain value with its path, in the form that `--column` accepts. */
function leavesOf(path: string, value: unknown, used: readonly string[]): (readonly [path: string, text: string])[] {
  // DynamoDB writes a null as {"NULL": true}.
  if (used.includes(path) || path.endsWith('.NULL')) return [];
  if (value instanceof JsonNumber) return [[path, value.source]];
  if (!isNested(value)) return [[path, bare(String((value ?? '') as string))]];
  return Object.entries(value).flatMap(([key, inner]) => leavesOf(key.startsWith('$') ? path : `${path}.${key}`, inner, used));
}

/**
 * Returns whether to import a record.
 * @throws SourceError if it is marked as deleted, or has its only date in another column, and no option covers that case
 */
export function isImported(
  names: readonly string[],
  cells: readonly unknown[],
  columns: ColumnsOf<string>,
  options: Pick<FileOptions, 'deleted' | 'undatedMs' | 'columns'>,
  what: 'column' | 'key' = 'column',
): boolean {
  const used = Object.values(columns).map((at) => names[at!]!);
  const others = names.flatMap((name, at) => leavesOf(name, cells[at], used));
  // Beside a mark of the row itself, one such as `author.deleted` is about something else.
  const isOwnMark = (path: string): boolean => path.search(DELETION_MARK) === 0;
  const marks = others.filter(([path, text]) => DELETION_MARK.test(path) && isSet(text));
  const [mark] = marks.find(([path]) => isOwnMark(path) || !names.some(isOwnMark)) ?? [];
  if (mark !== undefined && options.deleted === 'skip') return false;
  if (mark !== undefined && options.deleted === undefined)
    throw new SourceError(`${quoted(mark)} marks this row as deleted: choose with --deleted skip or --deleted keep`);
  if ('date' in columns || options.undatedMs !== undefined) return true;
  // A text in the value of a declared list may also be the entry's date, unless it is a number.
  for (const [field, at = 0] of Object.entries(columns))
    if (field.startsWith('value') && typeof cells[at] === 'string' && !/^ *\d+(?:[.,]\d+)? *$/.test(cells[at]))
      others.push([names[at]!, cells[at]]);
  const [dated] = others.find(([path, text]) => looksLikeDate(text) && !DELETION_MARK.test(path)) ?? [];
  if (dated === undefined) return true;
  throw unknownDates(what, dated, options.columns?.date);
}

/** @param named the value of `--column date` */
export function unknownDates(what: 'column' | 'key', name: string, named?: string): SourceError {
  const cause = named
    ? `has a date, but this record lacks ${quoted(named)} (from --column date): use one key for all dates`
    : 'has dates, but its name is not recognized: use it with --column date=NAME';
  return new SourceError(`the ${what} ${quoted(name)} ${cause}, or specify a default date with --undated 2024-12-31`);
}
