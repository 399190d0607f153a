/** Finds the columns that say when an item was changed. A table usually has them beside the date of the item's creation. */
import { DECLARED_LIST_TABLES } from '@app/contracts';
import { withoutTextMarks } from '../sources/csv-reader.js';
import { looksLikeDate } from '../sources/date-order.js';
import type { DeclaredTarget } from '../sources/file-options.js';
import { bare } from '../sources/item-record.js';
import { textIn } from '../sources/json-rows.js';
import { NEVER } from '../sources/other-columns.js';
import { SourceError } from '../sources/source-error.js';
import { plainName } from '../sources/vocabulary.js';

const namesOf = (verbs: string): RegExp =>
  new RegExp(`^(?:date|time|last)*(?:${verbs})(?:at|on|date|time|timestamp|ts|utc|gmt|ms)*$`);
const CHANGES = 'upd|updated?|modified|modification|modify|changed?|edited|written|mtime';
const CHANGED = namesOf(CHANGES);
const REFRESHED = namesOf(`${CHANGES}|refreshed|touched|viewed|visited|seen|accessed|used|played|activity`);
/** A spreadsheet's serial number. */
const SERIAL = /^\d{5}(?:[.,]\d+)?$/;

/** Returns the indexes of the columns whose date, if it is later, becomes the item's date. */
export function lastWriteColumns(names: readonly string[], { list, hasLimits, columns }: DeclaredTarget): number[] {
  // In a set without limits, an item keeps the date of its first add.
  if (columns['date'] !== undefined || !(hasLimits || list.table === DECLARED_LIST_TABLES.map)) return [];
  return [...names.keys()].filter((at) => (hasLimits ? REFRESHED : CHANGED).test(plainName(names[at]!)));
}

/** Returns nothing if the cell has no date, because a column such as `updated` may also hold a flag or a count. */
export function lastWriteIn(cell: unknown): string[] {
  try {
    const text = withoutTextMarks(bare(textIn(cell, '', 'date')));
    return (looksLikeDate(text) && !NEVER.test(text)) || SERIAL.test(text) ? [text] : [];
  } catch (error) {
    if (error instanceof SourceError) return [];
    throw error;
  }
}
