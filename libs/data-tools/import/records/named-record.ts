/** One row of a CSV file or one JSON object, with access to its values by field. */
import { bare, isPlaceholder } from '../sources/item-record.js';
import { textIn } from '../sources/json-rows.js';
import { quoted } from '../sources/source-error.js';
import type { ColumnsOf } from '../sources/vocabulary.js';
import { markedText } from './spreadsheet-text.js';

/** The layout that all records with the same columns share. */
export interface Layout<F extends string> {
  readonly names: readonly string[];
  readonly columns: ColumnsOf<F>;
  readonly isCsv: boolean;
  /** Whether this program wrote the record. */
  readonly isOwn: boolean;
}

/** The null of IMDb's data sets and of MySQL. */
const NULL = '\\N';

export class NamedRecord<F extends string> {
  /**
   * @param values one for each name of the layout; in CSV, always strings
   * @param line the line on which the record begins, starting at 1
   */
  constructor(
    readonly layout: Layout<F>,
    readonly values: readonly unknown[],
    readonly line: number,
  ) {}

  has(field: F): boolean {
    return this.layout.columns[field] !== undefined;
  }

  /** Returns the value as it is in the file, or undefined if the field has no column. */
  value(field: F): unknown {
    return this.values[this.layout.columns[field] ?? -1];
  }

  /** Returns the name of the field's column, or '' if it has none. */
  nameOf(field: F): string {
    return this.layout.names[this.layout.columns[field] ?? -1] ?? '';
  }

  /** Returns whether the value must be taken literally, even if it looks like a placeholder or a number. */
  isLiteral(field: F): boolean {
    const value = this.value(field);
    return typeof value === 'string' && (this.layout.isCsv ? markedText(value) !== null : this.layout.isOwn);
  }

  /**
   * Returns the value as text without padding, or '' if it is missing. Use it where `None` is a possible value.
   * @throws SourceError if the value is neither text nor a number
   */
  verbatim(field: F): string {
    const text = textIn(this.value(field), this.nameOf(field), field);
    return this.layout.isCsv ? cellText(text) : this.layout.isOwn ? text : bare(text);
  }

  /** Like `verbatim`, but also returns '' for a placeholder such as `N/A`. */
  text(field: F): string {
    const text = this.verbatim(field);
    return isPlaceholder(text) && !this.isLiteral(field) ? '' : text;
  }
}

/** Returns the text of a CSV cell, without padding and spreadsheet marks. */
export function cellText(cell: string): string {
  const text = bare(cell);
  return markedText(cell) ?? (text === NULL ? '' : text);
}

/** Returns a line that tells the user which column holds each field. */
export function columnsLine<F extends string>(layouts: Iterable<Layout<F>>): string {
  const pairs = new Set<string>();
  for (const { names, columns } of layouts) {
    for (const [field, at] of Object.entries(columns)) pairs.add(`${field} = ${quoted(names[at as number]!)}`);
  }
  return `columns: ${[...pairs].join(', ')}`;
}
