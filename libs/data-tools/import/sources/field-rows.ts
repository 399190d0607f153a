/** The interface that the CSV and JSON readers share. */
import type { Field, NamedColumns } from './columns.js';
import type { FieldTexts, RecordOptions } from './film-record.js';
import { located, quoted, SourceError } from './source-error.js';

export interface FieldRow {
  readonly texts: FieldTexts;
  /** The line number, starting at 1. */
  readonly line: number;
  /** Whether the ids come from Triptych, so that none is a placeholder or a reformatted number. */
  readonly isExact?: boolean;
  /** Returns the value of an item in a declared list, or of an exported favorite, as JSON. @throws SourceError */
  readonly value?: ((options: RecordOptions) => string) | undefined;
}

export interface FieldRows {
  /** The name of each field's column or key in the file. */
  readonly names: Readonly<Partial<Record<Field, string>>>;
  /** Whether the rows read so far are known to be in list order. */
  readonly isOrdered?: boolean;
  /** Returns lines that tell the user how the rows read so far were changed or interpreted. */
  notes(): readonly string[];
  /**
   * Yields the rows in batches. Consume each batch completely before requesting the next.
   * @throws SourceError
   */
  batches(): AsyncIterable<Iterable<FieldRow>>;
}

/**
 * With `none`, a quote inside a quoted value is doubled. With `backslash`, any value may contain `\"`, `\\`, `\n`, `\r`, `\t` and
 * `\xHH`.
 */
export type Escapes = 'none' | 'backslash';

export interface TableOptions {
  readonly table?: string | undefined;
  readonly columns: NamedColumns;
  /** The column names, for a file without a header. */
  readonly header?: readonly string[] | undefined;
  /** Whether `--undated` was given. */
  readonly isUndated?: boolean;
  /** Default: detected from the file. */
  readonly escapes?: Escapes | undefined;
  readonly exactIds?: boolean | undefined;
}

/** Returns whether a record must be rejected if its only date is in an unrecognized column or key. */
export const asksForDate = ({ isUndated }: Pick<TableOptions, 'isUndated'>): boolean => isUndated !== true;

export const unknownDates = (what: 'column' | 'key', name: string, items = 'films'): SourceError =>
  new SourceError(
    `the ${what} ${quoted(name)} has dates, but its name is not recognized: use it with --column date=NAME, ` +
      `or give all ${items} the same date with --undated 2024-12-31`,
  );

/** Calls `read`, and adds the file name and line number to any SourceError. */
export const within = <T>(file: { readonly name: string }, line: number, read: () => T): T =>
  located(() => `${file.name}, line ${line}`, read);
