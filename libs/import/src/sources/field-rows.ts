/** What the readers of CSV and of JSON have in common. */
import type { Field, NamedColumns } from './columns.js';
import type { FieldTexts } from './film-record.js';
import { quoted, SourceError } from './source-error.js';

export interface FieldRow {
  readonly texts: FieldTexts;
  /** From 1. */
  readonly line: number;
}

export interface FieldRows {
  /** How the file names its fields. */
  readonly names: Readonly<Partial<Record<Field, string>>>;
  /** How the rows read so far were changed or interpreted, in lines for the user. */
  notes(): readonly string[];
  /** Errors: SourceError. */
  rows(): AsyncIterable<FieldRow>;
}

/** `none`: a quote in a quoted value is doubled. `backslash`: `\"`, `\\`, `\n`, `\r`, `\t` and `\xHH`, with or without quotes. */
export type Escapes = 'none' | 'backslash';

export interface TableOptions {
  readonly columns: NamedColumns;
  /** The names of the columns, for a file that has none. */
  readonly header?: readonly string[] | undefined;
  /** The user has said which date the films get. */
  readonly isUndated?: boolean;
  /** Default: as the file shows. */
  readonly escapes?: Escapes | undefined;
  readonly exactIds?: boolean | undefined;
}

/** Whether to reject a record whose only date is in a column or key that is not read. */
export const asksForDate = ({ isUndated }: Pick<TableOptions, 'isUndated'>): boolean => isUndated !== true;

export const unknownDates = (what: 'column' | 'key', name: string): SourceError =>
  new SourceError(
    `the ${what} ${quoted(name)} has dates, but its name is unknown: use it with --column date=NAME, ` +
      'or say which date all films get: --undated 2024-12-31',
  );

/** Adds the place to what is refused. */
export function within<T>(file: { readonly name: string }, line: number, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    throw new SourceError(`${file.name}, line ${line}: ${error.message}`);
  }
}
