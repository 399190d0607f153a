/** The interface that the CSV and JSON readers share. */
import type { Field } from './columns.js';
import type { FieldTexts, RecordOptions } from './item-record.js';
import { located } from './source-error.js';

export interface FieldRow {
  readonly texts: FieldTexts;
  /** The line number, starting at 1. */
  readonly line: number;
  /** Whether the ids come from Triptych, so that none is a placeholder or a reformatted number. */
  readonly isExact?: boolean;
  /** Whether the owner comes from the command line, and so is already encoded. */
  readonly hasStoredOwner?: boolean;
  /** Dates on which the item was written again. */
  readonly lastWrites?: readonly string[];
  /** Returns the value of an item in a declared list, or of an exported favorite, as JSON. @throws SourceError */
  readonly value?: ((options: RecordOptions) => string) | undefined;
}

/** Stands for each row that `--deleted skip` leaves out. */
export const SKIPPED: FieldRow = { texts: {}, line: 0 };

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

/** Calls `read`, and adds the file name and line number to any SourceError. */
export const within = <T>(file: { readonly name: string }, line: number, read: () => T): T =>
  located(() => `${file.name}, line ${line}`, read);
